/** Waits for all calls or for the deadline, and returns the number of calls that have not ended by then. */
export async function countUnfinished(calls: readonly Promise<void>[], deadline: Promise<void>): Promise<number> {
  let unfinished = calls.length;
  await Promise.race([Promise.all(calls.map((call) => call.then(() => unfinished--))), deadline]);
  return unfinished;
}
