import { useEffect, useState } from 'preact/hooks';
import { Icon } from '../application/parts.js';

interface CopyButtonProps {
  readonly text: string;
  readonly subject: string;
  /** An icon, which stands beside a name. */
  readonly isSmall?: boolean;
}

const ICONS: Readonly<Record<string, 'done' | 'close'>> = { Copied: 'done', 'Not copied': 'close' };

/** Browsers open the clipboard only to a page on HTTPS or loopback, so elsewhere there is no button. */
export function CopyButton({ text, subject, isSmall = false }: CopyButtonProps) {
  const [label, setLabel] = useState('Copy');
  useEffect(() => setLabel('Copy'), [text]);
  if (!isSecureContext) return null;
  const copy = (): Promise<void> =>
    navigator.clipboard.writeText(text).then(
      () => setLabel('Copied'),
      () => setLabel('Not copied'),
    );
  return (
    <button
      type="button"
      class={isSmall ? 'quiet copy' : undefined}
      aria-label={`${label} ${subject}`}
      title={isSmall ? `${label} ${subject}` : undefined}
      onClick={copy}
    >
      {isSmall ? <Icon name={ICONS[label] ?? 'copy'} /> : label}
    </button>
  );
}
