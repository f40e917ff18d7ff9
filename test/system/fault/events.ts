/** Generous. When it passes, the test fails with a message instead of hanging. */
export const deadlineMs = 60_000;

/** Resolves when `condition` returns true; rejects after `milliseconds` with what was waited for. */
export async function within(milliseconds: number, condition: () => boolean, what: () => string): Promise<void> {
  const deadline = Date.now() + milliseconds;
  while (!condition()) {
    if (Date.now() > deadline) throw new Error(`waited ${milliseconds} ms for ${what()}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

/** Waits while a fault stays active. */
export function hold(milliseconds: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}
