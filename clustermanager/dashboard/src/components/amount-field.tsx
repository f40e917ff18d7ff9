export interface Amount {
  readonly typed: string;
  /** What one unit is worth. */
  readonly unit: number;
}

interface AmountFieldProps {
  readonly label: string;
  readonly units: Readonly<Record<string, number>>;
  readonly amount: Amount;
  readonly placeholder?: string;
  readonly onChange: (amount: Amount) => void;
}

/** A number with a choice of units. */
export function AmountField({ label, units, amount, placeholder, onChange }: AmountFieldProps) {
  return (
    <div class="field-row">
      <label class="field">
        {label}
        <input
          inputMode="decimal"
          placeholder={placeholder}
          value={amount.typed}
          onInput={(event) => onChange({ ...amount, typed: event.currentTarget.value })}
        />
      </label>
      <select
        aria-label="Unit"
        value={amount.unit}
        onChange={(event) => onChange({ ...amount, unit: Number(event.currentTarget.value) })}
      >
        {Object.entries(units).map(([name, unit]) => (
          <option key={name} value={unit}>
            {name}
          </option>
        ))}
      </select>
    </div>
  );
}

/** Undefined unless it is a positive number. */
export function totalOf({ typed, unit }: Amount): number | undefined {
  const total = /^\s*\d+(\.\d+)?\s*$/.test(typed) ? Math.round(Number(typed) * unit) : 0;
  return total > 0 && Number.isSafeInteger(total) ? total : undefined;
}
