import type { Ref } from 'preact';
import { useState } from 'preact/hooks';
import { usualLineEnd, withEdit, withPlainLineEnds } from '../line-ends.js';

interface TextFieldProps {
  readonly label: string;
  readonly rows: number;
  readonly value: string;
  readonly isBusy?: boolean;
  readonly field?: Ref<HTMLTextAreaElement>;
  readonly onEdit: (value: string) => void;
}

/** A field for stored text, which keeps its carriage returns. */
export function TextField({ label, rows, value, isBusy = false, field = null, onEdit }: TextFieldProps) {
  const [newLineEnd] = useState(() => usualLineEnd(value));
  return (
    <textarea
      ref={field}
      aria-label={label}
      rows={rows}
      readOnly={isBusy}
      spellcheck={false}
      value={withPlainLineEnds(value)}
      onInput={(event) => onEdit(withEdit(value, event.currentTarget.value, newLineEnd))}
    />
  );
}
