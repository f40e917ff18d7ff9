const DAY_MS = 86_400_000;

/**
 * Days since 1970. Random tests derive their seeds from it: inputs change daily, but a failure can be repeated, and a
 * fix checked, on the same day.
 */
export function dayNumber(): number {
  return Math.floor(Date.now() / DAY_MS);
}
