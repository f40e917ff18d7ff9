/** What a field means, or why it means nothing. An empty field has neither. */
export interface Reading<Value> {
  readonly value?: Value;
  readonly problem?: string;
}

/** A quantity, such as a size, and how its text is read. */
export interface Quantity {
  readonly units: Readonly<Record<string, number>>;
  /** Reads a number with its unit. */
  readonly parse: (text: string) => number | undefined;
  readonly example: string;
}

/** Spells the fractions `1,5` and `.5` as programs do. */
export function withDecimalPoint(typed: string): Reading<string> {
  const text = typed.trim().replace('−', '-');
  const [, whole, rest] = /(?<![\d.])([1-9]\d{0,2}),(\d{3})(?!\d)/.exec(text) ?? [];
  if (whole !== undefined)
    return { problem: `The comma could mean ${whole}${rest} or ${Number(`${whole}.${rest}`)}. Write one of those.` };
  return { value: text.replaceAll(',', '.').replace(/(?<!\d)\.(?=\d)/g, '0.') };
}

/** A positive amount. `unit` counts unless the text names its own. */
export function readAmount(typed: string, unit: number, { parse, example }: Quantity): Reading<number> {
  const { value: text, problem } = withDecimalPoint(typed);
  if (!text) return problem === undefined ? {} : { problem };
  const value = /^\d+\.?\d*$/.test(text) ? Math.round(Number(text) * unit) : parse(text);
  if (value === undefined) return { problem: `Write a positive number, with a unit or without, such as ${example}.` };
  if (value === 0) return { problem: 'It must be more than 0.' };
  return Number.isSafeInteger(value) ? { value } : { problem: 'That is too much.' };
}

/** An integer, whose thousands may be separated as the page shows them. */
export function readInteger(typed: string): Reading<bigint> {
  const text = typed.replace(/\s/g, '').replace('−', '-');
  if (text === '') return {};
  if (!/^[+-]?(\d+|[1-9]\d{0,2}(,\d{3})+)$/.test(text)) return { problem: 'Write a whole number.' };
  return { value: BigInt(text.replaceAll(',', '')) };
}
