import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { messageOf } from '../api.js';
import { Problem } from './problem.js';

interface DialogProps {
  readonly title: string;
  readonly children: (close: () => void) => ComponentChildren;
  readonly onKeyDown?: (event: KeyboardEvent, close: () => void) => void;
  readonly onClose: () => void;
}

/** A modal dialog. Escape closes it, and the focus returns to where it was. */
export function Dialog({ title, children, onKeyDown, onClose }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  // The focus only returns if the dialog is closed, not if it is just unmounted.
  const close = (): void => dialog.current?.close();
  return (
    <dialog
      ref={dialog}
      class="card dialog"
      aria-labelledby="dialog-title"
      onClose={onClose}
      onKeyDown={(event) => onKeyDown?.(event, close)}
    >
      <h2 id="dialog-title">{title}</h2>
      {children(close)}
    </dialog>
  );
}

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

/** Asks for confirmation, and stays open with the error if the action fails. */
export function ConfirmDialog({
  title,
  children,
  action,
  tone = 'danger',
  isReady = true,
  onConfirm,
  onClose,
}: ConfirmDialogProps) {
  const [problem, setProblem] = useState('');
  const [isBusy, setIsBusy] = useState(false);
  const confirm = async (close: () => void): Promise<void> => {
    if (isBusy || !isReady) return;
    setIsBusy(true);
    try {
      await onConfirm();
      close();
    } catch (error) {
      setProblem(messageOf(error));
      setIsBusy(false);
    }
  };
  const onKeyDown = (event: KeyboardEvent, close: () => void): void => {
    if (event.key !== 'Enter' || event.isComposing || !(event.target instanceof HTMLInputElement) || tone === 'danger')
      return;
    event.preventDefault();
    void confirm(close);
  };
  return (
    <Dialog title={title} onClose={onClose} onKeyDown={onKeyDown}>
      {(close) => (
        <>
          {children}
          <Problem text={problem} />
          <div class="actions">
            <button type="button" onClick={close}>
              Cancel
            </button>
            <button type="button" class={tone} disabled={!isReady} aria-busy={isBusy} onClick={() => confirm(close)}>
              {isBusy ? 'Working…' : action}
            </button>
          </div>
        </>
      )}
    </Dialog>
  );
}
