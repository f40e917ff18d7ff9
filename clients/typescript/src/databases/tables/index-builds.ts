import { byteText, MemDbError, SpaceCommand } from '@memdb/protocol';
import { checkedReply, readBoolean } from '../../collections/replies.js';
import type { CallContext } from '../../request/call-context.js';
import { abortedBeforeStartError } from '../../request/failures.js';
import { inTime } from '../../request/in-time.js';
import { definitionIn } from '../../request/index-errors.js';
import { NO_KEYS, type RootKey } from '../root-key.js';

/**
 * Indexes the next rows, and returns whether the index is complete. The calls of a client that wait for one index share each step, since
 * a node would run all their steps in one round.
 */
export function buildStep(root: RootKey, definition: string, context: CallContext): Promise<boolean> {
  const { indexBuilds } = root.client;
  const name = definition + byteText(root.spaceKey);
  return indexBuilds.getOrInsertComputed(name, () => {
    // It is a step of whichever call still waits for it.
    const timeoutMs = Math.max(context.timeoutMs, root.calls.timeoutOf(undefined));
    const ofStep = context.with({ timeoutMs, signal: undefined, isOrdered: false, needsMarks: true });
    return root
      .execute([[SpaceCommand.build, definition]], ofStep, NO_KEYS)
      .then(({ replies }) => readBoolean(checkedReply(replies[0])))
      .finally(() => indexBuilds.delete(name));
  });
}

/**
 * If `error` says that an index is incomplete, builds that and calls `retry`, for as long as the context allows. Otherwise it rethrows
 * the error.
 */
export async function afterBuild<Result>(
  root: RootKey,
  error: unknown,
  context: CallContext,
  retry: () => Promise<Result>,
): Promise<Result> {
  const { signal, timeoutMs } = context;
  const endMs = root.calls.nowMs() + timeoutMs;
  for (let last = error as MemDbError; ;) {
    const definition = last.code === 'index-building' ? definitionIn(last) : undefined;
    if (definition === undefined) throw last;
    const step = (): Promise<boolean> =>
      buildStep(root, definition, context).catch((thrown) => failOfBuild(thrown, last));
    const errorOf = (): MemDbError => (signal?.aborted ? abortedBeforeStartError(signal) : last);
    while (!(await inTime(root.client.ports.timers, endMs - root.calls.nowMs(), signal, step, errorOf)));
    try {
      return await retry();
    } catch (thrown) {
      last = thrown as MemDbError;
    }
  }
}

/** The call that waits for a build has had no effect, whatever has become of a step. */
function failOfBuild(error: MemDbError, building: MemDbError): never {
  const { code, retryable, isLasting, node } = error;
  const advice = code === 'not-permitted' ? " Call the table's prepare() with an access key that may write." : '';
  const reason = error.message.replace(/^[a-z]+ /, (word) => word.charAt(0).toUpperCase() + word.slice(1));
  const message = `The index ${JSON.stringify(building.index)} is not complete, and cannot be built now.${advice} ${reason}`;
  throw new MemDbError(code, message, { outcome: 'not-applied', retryable, isLasting, node, cause: error });
}
