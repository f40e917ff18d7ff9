import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { useAction, type Work } from '../attempts.js';
import type { Report } from '../report.js';
import { Outcome } from './outcome.js';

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
  /** Names the action once the dialog has closed. Default: the title. */
  readonly label?: string;
  readonly children: ComponentChildren;
  /** The label of the confirming button. */
  readonly action: string;
  /** The look of that button. Default: `danger`. */
  readonly tone?: 'danger' | 'primary';
  /** Why the user cannot confirm now. */
  readonly whyNot?: string | undefined;
  /** Whether the action has several steps, of which no further one begins once the dialog has closed. */
  readonly isStoppable?: boolean;
  readonly onConfirm: Work;
  /** Not called if the dialog has closed before. */
  readonly onDone?: () => void;
  readonly onClose: () => void;
}

/** For a confirmation that must not be given without this report. */
export function whyNotKnown({ answer, problem }: Pick<Report<unknown>, 'answer' | 'problem'>): string | undefined {
  if (problem !== '') return 'This cannot be confirmed now.';
  return answer === undefined ? 'Finding out what this would do…' : undefined;
}

/** Asks for confirmation, and runs the action. It stays open with the outcome unless that is done. */
export function ConfirmDialog(props: ConfirmDialogProps) {
  const { title, label = title.replace(/\?$/, ''), children, action, tone = 'danger', whyNot, isStoppable } = props;
  const { attempt, isBusy, mayHaveRun, run } = useAction();
  const button = useRef<HTMLButtonElement>(null);
  const confirm = async (close: () => void): Promise<void> => {
    if (whyNot !== undefined) return;
    // A field loses the focus when it is disabled.
    button.current?.focus();
    if (!(await run(label, props.onConfirm)) || !button.current?.isConnected) return;
    props.onDone?.();
    close();
  };
  const onKeyDown = (event: KeyboardEvent, close: () => void): void => {
    if (tone === 'danger' || !isSubmission(event)) return;
    event.preventDefault();
    void confirm(close);
  };
  return (
    <Dialog title={title} onClose={props.onClose} onKeyDown={onKeyDown}>
      {(close) => (
        <>
          <fieldset class="contents" disabled={isBusy}>
            {children}
          </fieldset>
          <Outcome attempt={attempt} />
          {whyNot === undefined || isBusy ? null : (
            <p class="hint" id="why-not">
              {whyNot}
            </p>
          )}
          <div class="actions">
            <button type="button" onClick={close}>
              {isBusy && isStoppable ? 'Stop' : mayHaveRun ? 'Close' : 'Cancel'}
            </button>
            <button
              ref={button}
              type="button"
              class={tone}
              disabled={whyNot !== undefined && !isBusy}
              aria-describedby="why-not"
              aria-busy={isBusy}
              onClick={() => confirm(close)}
            >
              {isBusy ? 'Working…' : action}
            </button>
          </div>
        </>
      )}
    </Dialog>
  );
}

/** Enter in a field of one line, where Shift+Enter adds a line, or Ctrl+Enter in any. */
function isSubmission({ key, isComposing, target, shiftKey, ctrlKey, metaKey }: KeyboardEvent): boolean {
  if (key !== 'Enter' || isComposing) return false;
  if (target instanceof HTMLTextAreaElement) return ctrlKey || metaKey || (target.rows === 1 && !shiftKey);
  return target instanceof HTMLInputElement;
}
