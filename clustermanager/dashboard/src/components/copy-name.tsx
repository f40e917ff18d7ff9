import { base64urlOf } from '../api.js';
import { textOfBytes } from '../byte-text.js';
import { showText } from '../format.js';
import { showName } from '../key-names.js';
import { CopyButton } from './copy-button.js';

/** A name as programs and the command line take it. For one that is no text, that is the base64url of the REST API. */
export function storedFormOf(name: string): string {
  return textOfBytes(name) ?? base64urlOf(btoa(name));
}

/** Copies the stored form of a name, which is byte text. A page that has no clipboard shows that form instead. */
export function CopyName({ name }: { readonly name: string }) {
  if (!isSecureContext) return <StoredName name={name} />;
  const subject = textOfBytes(name) === undefined ? 'the name in base64url' : 'the name';
  return <CopyButton text={storedFormOf(name)} subject={subject} isSmall />;
}

/** Nothing if the page shows the name as it is stored. */
export function StoredName({ name }: { readonly name: string }) {
  const stored = showText(storedFormOf(name));
  if (stored === showName(name)) return null;
  return (
    <small class="stored-name">
      {textOfBytes(name) === undefined ? 'In base64url:' : 'Stored as'} <code>{stored}</code>
    </small>
  );
}

/** A name in a table. */
export function Name({ name }: { readonly name: string }) {
  return (
    <>
      <code>{showName(name)}</code>
      <CopyName name={name} />
    </>
  );
}
