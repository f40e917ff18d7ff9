/** Like `Promise.all`, but rejects only when all have settled, so that later commands cannot overtake a failed one. */
export async function allDone<Result>(running: readonly Promise<Result>[]): Promise<Result[]> {
  try {
    return await Promise.all(running);
  } catch (error) {
    await Promise.allSettled(running);
    throw error;
  }
}
