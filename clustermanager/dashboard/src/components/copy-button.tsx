import { useEffect, useState } from 'preact/hooks';

/** Browsers open the clipboard only to a page on HTTPS or loopback, so elsewhere there is no button. */
export function CopyButton({ text, subject }: { readonly text: string; readonly subject: string }) {
  const [label, setLabel] = useState('Copy');
  useEffect(() => setLabel('Copy'), [text]);
  if (!isSecureContext) return null;
  const copy = (): Promise<void> =>
    navigator.clipboard.writeText(text).then(
      () => setLabel('Copied'),
      () => setLabel('Not copied'),
    );
  return (
    <button type="button" aria-label={`${label} ${subject}`} onClick={copy}>
      {label}
    </button>
  );
}
