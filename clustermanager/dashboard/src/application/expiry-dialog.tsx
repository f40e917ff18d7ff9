import { useState } from 'preact/hooks';
import { type Amount, AmountField, totalOf } from '../components/amount-field.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { LockWarning } from '../components/lock-warning.js';
import { Segments } from '../components/segments.js';
import type { KeyContent } from '../documents.js';
import { showDay, showExpiry } from '../format.js';

const UNITS = { seconds: 1000, minutes: 60_000, hours: 3_600_000, days: 86_400_000 };

interface ExpiryDialogProps {
  readonly content: KeyContent;
  /** Null removes the expiry. */
  readonly onStore: (ttlMs: number | null) => Promise<void>;
  readonly onClose: () => void;
}

export function ExpiryDialog({ content: { expiresAt, isLock, type }, onStore, onClose }: ExpiryDialogProps) {
  const [choice, setChoice] = useState<'After a time' | 'Never'>('After a time');
  const [amount, setAmount] = useState<Amount>({ typed: '', unit: UNITS.hours });
  const ttlMs = choice === 'Never' ? null : totalOf(amount);
  const subject = type === 'space' ? 'The space with all its keys' : 'The key';
  return (
    <ConfirmDialog
      title="Change the expiry"
      action="Set expiry"
      tone="primary"
      isReady={ttlMs !== undefined}
      onConfirm={() => onStore(ttlMs ?? null)}
      onClose={onClose}
    >
      <p>So far it expires {showExpiry(expiresAt)}.</p>
      <div class="tool-row">
        <Segments label="Expires" choices={['After a time', 'Never']} chosen={choice} onChoose={setChoice} />
      </div>
      {choice === 'Never' ? null : (
        <AmountField label="Expires in" units={UNITS} amount={amount} onChange={setAmount} />
      )}
      {ttlMs == null ? null : (
        <p class="hint">
          {subject} will be deleted on {showDay(Date.now() + ttlMs)}.
        </p>
      )}
      {isLock ? <LockWarning /> : null}
    </ConfirmDialog>
  );
}
