import { showText } from '../format.js';

/** A string as the page has shown it. Neither field is set for an absent key. */
export interface ShownString {
  readonly value?: string | undefined;
  readonly valueBase64?: string | undefined;
}

/** Says that an edit was not stored, and shows what the key holds instead. */
export function EditConflict({ held: { value, valueBase64 } }: { readonly held: ShownString }) {
  const text = value === undefined ? valueBase64 && `base64: ${valueBase64}` : showText(value);
  return (
    <div role="alert">
      <p class="warning">
        Not stored, because the key has changed.{' '}
        {text === undefined
          ? 'It has expired or was deleted. Storing creates it again, without an expiry.'
          : 'It now holds the value below, which Overwrite replaces.'}
      </p>
      {text === undefined ? null : (
        <section class="value" aria-label="Current value">
          <code>{text}</code>
        </section>
      )}
    </div>
  );
}

/** The label of the button that stores an edit. `held` is what the last attempt has found instead of the shown value. */
export function storeLabel(held: ShownString | undefined): string {
  return (held?.value ?? held?.valueBase64) === undefined ? 'Store' : 'Overwrite';
}
