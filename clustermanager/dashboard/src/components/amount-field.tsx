import type { Quantity } from '../typed-numbers.js';

export interface Amount {
  readonly typed: string;
  /** What one unit is worth. */
  readonly unit: number;
}

interface AmountFieldProps {
  readonly label: string;
  readonly quantity: Quantity;
  readonly amount: Amount;
  readonly onChange: (amount: Amount) => void;
}

/** A number with a choice of units, which a typed unit overrides. */
export function AmountField({ label, quantity, amount, onChange }: AmountFieldProps) {
  return (
    <div class="field-row">
      <label class="field">
        {label}
        <input
          autocapitalize="none"
          spellcheck={false}
          value={amount.typed}
          onInput={(event) => onChange({ ...amount, typed: event.currentTarget.value })}
        />
      </label>
      <select
        aria-label="Unit"
        disabled={/[a-z]/i.test(amount.typed)}
        value={amount.unit}
        onChange={(event) => onChange({ ...amount, unit: Number(event.currentTarget.value) })}
      >
        {Object.entries(quantity.units).map(([name, unit]) => (
          <option key={name} value={unit}>
            {name}
          </option>
        ))}
      </select>
    </div>
  );
}
