/** As `Promise.all`, but a failure waits for the others: later commands must not overtake what a failed one has begun. */
export async function allDone<Result>(running: readonly Promise<Result>[]): Promise<Result[]> {
  try {
    return await Promise.all(running);
  } catch (error) {
    await Promise.allSettled(running);
    throw error;
  }
}
