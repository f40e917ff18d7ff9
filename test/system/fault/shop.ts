// What the shop's test and its workers share.

export const ITEMS: readonly string[] = ['apple', 'bread', 'cheese'];
export const LEASE_MS = 3000;
export const ORDERS_DATABASE = 16;
export const PRICE = 7;

/** The writes of one sale: the order in a transaction, an add at `serial` and one without options, and a receipt number by `cas`. */
export const STEPS = ['order', 'serial', 'plain', 'receipt'] as const;
export type Step = (typeof STEPS)[number];

/** A line of a worker's output. A later line about the same step or token replaces the earlier one. */
export type Note = StepNote | HoldNote;

export interface StepNote {
  readonly step: Step;
  readonly sale: string;
  readonly outcome: 'ok' | 'not-applied' | 'unknown';
  /** The number that the step has drawn, if it draws one. */
  readonly number?: number | undefined;
}

/** Times are on the machine's monotonic clock, which all its processes share. */
export interface HoldNote {
  readonly item: string;
  readonly token: number;
  readonly askedMs: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

export function machineMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
