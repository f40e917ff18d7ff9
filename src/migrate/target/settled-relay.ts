import { type Client, MemDbError, type OperationOptions } from '@memdb/client';

/** A write has taken effect or never will, and its reply is lost. */
export class ReplyLost extends Error {}

/** Whether an error of the cluster passes by itself. */
export function isPassing(error: unknown): boolean {
  return (
    error instanceof ReplyLost || (error instanceof MemDbError && (error.retryable || error.outcome === 'unknown'))
  );
}

/**
 * Sends commands until they are answered, however long the cluster is away. The client repeats a write under its id until
 * its timeout. After that the write is sent anew only if its key rules out that it ever takes effect; otherwise the call
 * throws ReplyLost. `beforeRetry` pauses, or throws to give up.
 */
export function settledRelay(
  client: Client,
  beforeRetry: (error: MemDbError) => Promise<void>,
): Pick<Client, 'relayCommands'> {
  const waitOrThrow = (error: unknown): Promise<void> =>
    error instanceof MemDbError && isPassing(error) ? beforeRetry(error) : Promise.reject(error);
  const wasNotApplied = async (operationId: string, options: OperationOptions | undefined): Promise<boolean> =>
    (await untilAnswered(() => client.resolve(operationId, options), beforeRetry)) === 'not-applied';
  return {
    async relayCommands(key, commands, isWrite, options) {
      for (;;) {
        try {
          return await client.relayCommands(key, commands, isWrite, options);
        } catch (error) {
          const id = error instanceof MemDbError && error.outcome === 'unknown' ? error.operationId : undefined;
          if (id === undefined) await waitOrThrow(error);
          else if (!(await wasNotApplied(id, options))) throw new ReplyLost('the reply to a write was lost');
        }
      }
    },
  };
}

/** Repeats work that may be done twice, for as long as it fails with an error that passes. */
export async function untilAnswered<Result>(
  work: () => Promise<Result>,
  beforeRetry: (error: MemDbError) => Promise<void>,
): Promise<Result> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof MemDbError && isPassing(error))) throw error;
      await beforeRetry(error);
    }
  }
}
