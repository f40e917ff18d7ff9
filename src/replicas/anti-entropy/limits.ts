/** Interval between two anti-entropy steps. */
export const ANTI_ENTROPY_TICK_MS = 100;
