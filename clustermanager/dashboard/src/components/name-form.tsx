import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

export interface NameFormProps {
  readonly label: string;
  /** The label of the button. */
  readonly action: string;
  /** The name that is shown now; empty before the first search. */
  readonly name: string;
  /** Further fields, after that of the name. */
  readonly children?: ComponentChildren;
  readonly onSubmit: (name: string) => void;
}

/** Asks for the name of a key or counter. It keeps the focus after a search, since another may follow. */
export function NameForm({ label, action, name, children, onSubmit }: NameFormProps) {
  const id = label.toLowerCase();
  const [typed, setTyped] = useState(name);
  const input = useRef<HTMLInputElement>(null);
  // An effect after the paint would overwrite what the user has typed meanwhile.
  useLayoutEffect(() => {
    setTyped(name);
    if (name !== '') input.current?.focus();
  }, [name]);
  const submit = (event: Event): void => {
    event.preventDefault();
    onSubmit(typed);
  };
  return (
    <form class="key-form" onSubmit={submit}>
      <label class="hidden" for={id}>
        {label}
      </label>
      <input
        ref={input}
        id={id}
        placeholder={label}
        required
        value={typed}
        onInput={(event) => setTyped(event.currentTarget.value)}
      />
      {children}
      <button type="submit" class="primary">
        {action}
      </button>
    </form>
  );
}
