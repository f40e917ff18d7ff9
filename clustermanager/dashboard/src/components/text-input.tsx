interface TextInputProps {
  readonly label: string;
  readonly value: string;
  readonly placeholder?: string;
  readonly onInput: (value: string) => void;
}

/** A labelled field for a name or a number. */
export function TextInput({ label, onInput, ...field }: TextInputProps) {
  return (
    <label class="field">
      {label}
      <input
        {...field}
        autocapitalize="none"
        spellcheck={false}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </label>
  );
}
