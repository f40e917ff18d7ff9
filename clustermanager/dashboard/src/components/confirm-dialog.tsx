import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { messageOf } from '../api.js';
import { Problem } from './problem.js';

export interface ConfirmDialogProps {
  readonly title: string;
  readonly children: ComponentChildren;
  /** The label of the confirming button. */
  readonly action: string;
  /** The look of that button. Default: `danger`. */
  readonly tone?: 'danger' | 'primary';
  /** False while the user cannot confirm yet. */
  readonly isReady?: boolean;
  readonly onConfirm: () => Promise<void>;
  readonly onClose: () => void;
}

/** Asks for confirmation. Escape and Cancel close it, and the focus returns to where it was. */
export function ConfirmDialog({
  title,
  children,
  action,
  tone = 'danger',
  isReady = true,
  onConfirm,
  onClose,
}: ConfirmDialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [problem, setProblem] = useState('');
  const [isBusy, setIsBusy] = useState(false);
  useEffect(() => dialog.current?.showModal(), []);
  // The focus only returns if the dialog is closed, not if it is just unmounted.
  const close = (): void => dialog.current?.close();
  const confirm = async (): Promise<void> => {
    setIsBusy(true);
    try {
      await onConfirm();
      close();
    } catch (error) {
      setProblem(messageOf(error));
      setIsBusy(false);
    }
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' || event.isComposing || !(event.target instanceof HTMLInputElement) || tone === 'danger')
      return;
    event.preventDefault();
    if (isReady && !isBusy) void confirm();
  };
  return (
    <dialog ref={dialog} class="card dialog" aria-labelledby="dialog-title" onClose={onClose} onKeyDown={onKeyDown}>
      <h2 id="dialog-title">{title}</h2>
      {children}
      <Problem text={problem} />
      <div class="actions">
        <button type="button" onClick={close}>
          Cancel
        </button>
        <button type="button" class={tone} disabled={isBusy || !isReady} onClick={confirm}>
          {isBusy ? 'Working…' : action}
        </button>
      </div>
    </dialog>
  );
}
