import { MemDbError, type RespValue } from '@memdb/protocol';
import { readStepReply, type StepReply } from '../calls/commands.js';
import { errorIn, type ReadReply } from '../collections/replies.js';
import type { Reservation } from '../dispatch/reservation.js';
import { awaitedBy } from '../order/call-order.js';
import type { CallContext } from '../request/call-context.js';
import { abortedBeforeStartError, behindError } from '../request/failures.js';
import { inTime } from '../request/in-time.js';
import { ownersOf, type ReadBody } from '../request/request.js';
import { failed, type Outcome } from './many-keys.js';
import { KEEP_SPACE, Moment } from './moments/moment.js';
import { keysOf, NO_KEYS, type RootKey, type Words } from './root-key.js';

/** The most keys in one request. */
const KEYS_PER_REQUEST = 1000;
/** A `getMany` that has lost its moment begins again, up to so many times in all. */
const MOMENTS_MAX = 5;
const REFUSALS_OF_SOME_KEYS: ReadonlySet<string> = new Set(['batch-too-large', 'frame-too-large', 'not-permitted']);

/** The commands of a `getMany`, `setMany` or `deleteMany` in a space or an atomic database, one for each key. */
export interface ManyCommands<Result> {
  readonly commands: readonly Words[];
  readonly isWrite: boolean;
  readonly read: ReadReply<Result>;
}

/**
 * Runs the commands, one request after the other. A request that is refused for its size, or for the rights to one of its keys, is sent
 * again in halves. After any other error the remaining commands are not sent. The later calls on these keys keep behind all of them.
 * The reads of a space show one moment.
 */
export function runManyCommands<Result>(
  root: RootKey,
  many: ManyCommands<Result>,
  context: CallContext,
): Promise<Outcome<Result>[]> {
  const { commands } = many;
  if (commands.length === 0) return Promise.resolve([]);
  const run = (call: Reservation, stored: Uint8Array): Promise<Outcome<Result>[]> => {
    call.keepsFailedSteps = true;
    const isLong = commands.length > KEYS_PER_REQUEST;
    if (!isLong && !isJoinable(commands)) return sendInParts(root, many, call.context, false);
    const keys = root.calls.reserve(call.context, ownersOf(stored), keysOf(commands));
    if (isLong && root.isSpace && !many.isWrite) return keys.run(() => readInTurn(root, many, keys));
    if (isLong || keys.turn() === undefined) return keys.run(() => sendInParts(root, many, keys.context, true));
    // A burst of small writes to the same keys would take a round each. So the later calls follow one that overlaps with earlier ones.
    keys.release();
    return sendInParts(root, many, call.context, false);
  };
  return root.reserve(context, NO_KEYS, run, many.isWrite);
}

/** The first request chooses the moment of all, so it must follow the earlier writes to the keys of all. */
async function readInTurn<Result>(
  root: RootKey,
  many: ManyCommands<Result>,
  keys: Reservation,
): Promise<Outcome<Result>[]> {
  const [turn, { context }] = [keys.turn(), keys];
  const { timeoutMs, signal } = context;
  const errorOf = (): MemDbError =>
    signal?.aborted ? abortedBeforeStartError(signal) : behindError(timeoutMs, awaitedBy(keys));
  if (turn !== undefined) await inTime(root.client.ports.timers, timeoutMs, signal, () => turn, errorOf);
  await root.calls.learnFormat(context);
  return sendInParts(root, many, context, true);
}

/** `holdsKeys`: no later call on them leaves meanwhile. */
async function sendInParts<Result>(
  root: RootKey,
  { commands, isWrite, read }: ManyCommands<Result>,
  context: CallContext,
  holdsKeys: boolean,
): Promise<Outcome<Result>[]> {
  const outcomes: Outcome<Result>[] = [];
  let moment: Moment | undefined;
  let momentsLost = 0;
  const send = async (part: readonly Words[]): Promise<readonly RespValue[]> => {
    if (holdsKeys && isJoinable(part)) return sendAsOneSet(root, part, context);
    if (isWrite) return (await root.execute(part, context)).replies;
    if (part.length < commands.length && root.isSpace && root.calls.can.markedSpaces) moment ??= new Moment(root);
    if (moment === undefined) return (await root.query(part, context, keysOf(part), undefined, readUncutReply)).replies;
    const reply = await moment.read(part, KEEP_SPACE, context, keysOf(part));
    const tooLong = tooLongIn(reply);
    if (tooLong !== undefined) throw tooLong;
    return reply.replies;
  };
  for (let most = KEYS_PER_REQUEST; outcomes.length < commands.length;) {
    const part = commands.slice(outcomes.length, outcomes.length + most);
    try {
      const replies = await send(part);
      outcomes.push(...part.map((_, at) => outcomeOf(replies[at] ?? null, read)));
      most = Math.min(2 * most, KEYS_PER_REQUEST);
    } catch (thrown) {
      const error = thrown as MemDbError;
      if (error.code === 'snapshot-lost') outcomes.length = 0;
      if (error.code === 'snapshot-lost' && ++momentsLost < MOMENTS_MAX) continue;
      if (isOfSomeKeys(error) && part.length > 1) most = Math.ceil(part.length / 2);
      else outcomes.push(...part.map(() => failed(error)));
      if (isOfSomeKeys(error)) continue;
      const unsent = failed(unsentError(error));
      while (outcomes.length < commands.length) outcomes.push(unsent);
    }
  }
  moment?.release();
  return outcomes;
}

/** Fails the step itself, which so keeps its places for the halves. */
const readUncutReply: ReadBody<StepReply> = (bytes, view, start, end) => {
  const reply = readStepReply(bytes, view, start, end);
  return tooLongIn(reply) ?? reply;
};

/** A node leaves out each reply that does not fit into the frame, and keeps the shorter ones behind it. */
function tooLongIn({ replies }: StepReply): MemDbError | undefined {
  return replies.map(errorIn).find((error) => error?.code === 'batch-too-large');
}

function isJoinable(commands: readonly Words[]): boolean {
  return commands.length > 1 && commands.every((words) => words.length === 3 && words[0] === 'set');
}

/** One reply is shorter than many, and is stored for retries. An `MSET` that fails has no effect, so each key then gets its own result. */
async function sendAsOneSet(
  root: RootKey,
  sets: readonly Words[],
  context: CallContext,
): Promise<readonly RespValue[]> {
  const mset: Words = ['mset', ...sets.flatMap((words) => words.slice(1))];
  const [reply = null] = (await root.execute([mset], context, keysOf(sets))).replies;
  return errorIn(reply) === undefined ? sets.map(() => reply) : (await root.execute(sets, context)).replies;
}

function isOfSomeKeys({ outcome, code }: MemDbError): boolean {
  return outcome === 'not-applied' && REFUSALS_OF_SOME_KEYS.has(code);
}

function outcomeOf<Result>(reply: RespValue, read: ReadReply<Result>): Outcome<Result> {
  const error = errorIn(reply);
  return error === undefined ? { value: read(reply), error } : failed(error);
}

function unsentError(earlier: MemDbError): MemDbError {
  const { code, retryable } = earlier;
  const message = 'This key was not sent, since the request for earlier keys of the call has failed.';
  return earlier.outcome === 'not-applied'
    ? earlier
    : new MemDbError(code, message, { outcome: 'not-applied', retryable, cause: earlier });
}
