import { parseDurationMs } from '@memdb/protocol/parts/durations.js';
import { useState } from 'preact/hooks';
import { type Amount, AmountField } from '../components/amount-field.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { Segments } from '../components/segments.js';
import type { KeyContent } from '../documents.js';
import { showDay, showExpiry, showSpaceContent } from '../format.js';
import { type Quantity, readAmount } from '../typed-numbers.js';

const UNITS = { seconds: 1000, minutes: 60_000, hours: 3_600_000, days: 86_400_000 };
const TIME: Quantity = { units: UNITS, parse: parseDurationMs, example: '90min or 1.5' };
const YEARS_MAX = 100;

interface ExpiryDialogProps {
  readonly content: KeyContent;
  readonly label: string;
  /** Null removes the expiry. */
  readonly onStore: (ttlMs: number | null) => Promise<string>;
  readonly onClose: () => void;
}

export function ExpiryDialog({ content, label, onStore, onClose }: ExpiryDialogProps) {
  const [choice, setChoice] = useState<'After a time' | 'Never'>('After a time');
  const [amount, setAmount] = useState<Amount>({ typed: '', unit: UNITS.hours });
  const { value, problem = 'Say when it expires.' } = readAmount(amount.typed, amount.unit, TIME);
  const isTooLate = value !== undefined && value > YEARS_MAX * 365.25 * UNITS.days;
  const ttlMs = choice === 'Never' ? null : isTooLate ? undefined : value;
  const whyNot = isTooLate ? `That is more than ${YEARS_MAX} years. Choose Never instead.` : problem;
  const subject = content.type === 'space' ? `The space with its ${showSpaceContent(content)}` : 'The key';
  return (
    <ConfirmDialog
      title="Change the expiry"
      action="Set expiry"
      tone="primary"
      label={label}
      whyNot={ttlMs === undefined ? whyNot : undefined}
      onConfirm={() => onStore(ttlMs ?? null)}
      onClose={onClose}
    >
      <p>So far it expires {showExpiry(content.expiresAt)}.</p>
      <div class="tool-row">
        <Segments label="Expires" choices={['After a time', 'Never']} chosen={choice} onChoose={setChoice} />
      </div>
      {choice === 'Never' ? null : (
        <AmountField label="Expires in" quantity={TIME} amount={amount} onChange={setAmount} />
      )}
      {ttlMs == null ? null : (
        <p class="hint">
          {subject} will be deleted on {showDay(Date.now() + ttlMs)}.
        </p>
      )}
    </ConfirmDialog>
  );
}
