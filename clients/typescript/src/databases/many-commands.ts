import { FRAME_BYTES_FLOOR, MemDbError, type RespValue } from '@memdb/protocol';
import { errorIn, type ReadReply } from '../collections/replies.js';
import type { OperationOptions } from '../options.js';
import { byteLength } from '../request/text.js';
import { failed, type Outcome } from './many-keys.js';
import { claimOf, type RootKey, type Sender, type Words } from './root-key.js';

/** The most keys in one request. */
const KEYS_PER_REQUEST = 1000;
/** No node refuses commands of so many bytes for their size. */
const SMALL_REQUEST_BYTES: number = FRAME_BYTES_FLOOR - 256;
const REFUSALS_OF_SOME_KEYS: ReadonlySet<string> = new Set(['batch-too-large', 'frame-too-large', 'not-permitted']);

/** The commands of a `getMany`, `setMany` or `deleteMany` in a space or an atomic database, one for each key. */
export interface ManyCommands<Result> {
  readonly commands: readonly Words[];
  readonly isWrite: boolean;
  readonly read: ReadReply<Result>;
}

/**
 * Runs the commands, one request after the other. A request that is refused for its size, or for the rights to one of its keys, is sent
 * again in halves. After any other error the remaining commands are not sent. Later calls on these keys wait for the last reply.
 */
export function runManyCommands<Result>(
  root: RootKey,
  many: ManyCommands<Result>,
  options: OperationOptions | undefined,
): Promise<Outcome<Result>[]> {
  const { commands, isWrite, read } = many;
  if (commands.length === 0) return Promise.resolve([]);
  const claim = { ...claimOf(commands, isWrite), isLong: commands.length > 1 };
  return root.inTurn(claim, options, async (sender, turn) => {
    if (turn?.earlier === undefined || !isWrite || !isSmall(commands)) return sendInParts(sender, many);
    // A burst of small writes to the same keys would take a round each. So one that has had to wait holds up no later call, and is
    // repeated only if none has come.
    const reply = sender.send(commands, true);
    turn.end();
    try {
      return (await reply).replies.map((one) => outcomeOf(one, read));
    } catch (error) {
      if (isOfSomeKeys(error as MemDbError) && turn.isLast()) return runManyCommands(root, many, sender.options);
      throw error;
    }
  });
}

async function sendInParts<Result>(
  sender: Sender,
  { commands, isWrite, read }: ManyCommands<Result>,
): Promise<Outcome<Result>[]> {
  const outcomes: Outcome<Result>[] = [];
  for (let most = KEYS_PER_REQUEST; outcomes.length < commands.length;) {
    const part = commands.slice(outcomes.length, outcomes.length + most);
    try {
      const replies = isJoinable(part) ? await sendAsOneSet(sender, part) : (await sender.send(part, isWrite)).replies;
      outcomes.push(...part.map((_, at) => outcomeOf(replies[at] ?? null, read)));
      most = Math.min(2 * most, KEYS_PER_REQUEST);
    } catch (thrown) {
      const error = thrown as MemDbError;
      if (isOfSomeKeys(error) && part.length > 1) most = Math.ceil(part.length / 2);
      else outcomes.push(...part.map(() => failed(error)));
      if (isOfSomeKeys(error)) continue;
      const unsent = failed(unsentError(error));
      while (outcomes.length < commands.length) outcomes.push(unsent);
    }
  }
  return outcomes;
}

function isJoinable(commands: readonly Words[]): boolean {
  return commands.length > 1 && commands.every((words) => words.length === 3 && words[0] === 'set');
}

/** One reply is shorter than many, and is stored for retries. An `MSET` that fails has no effect, so each key then gets its own result. */
async function sendAsOneSet(sender: Sender, sets: readonly Words[]): Promise<readonly RespValue[]> {
  const mset: Words = ['mset', ...sets.flatMap((words) => words.slice(1))];
  const [reply = null] = (await sender.send([mset], true, false, sets)).replies;
  return errorIn(reply) === undefined ? sets.map(() => reply) : (await sender.send(sets, true)).replies;
}

function isSmall(commands: readonly Words[]): boolean {
  const bytesOf = (words: Words): number => words.reduce((sum, word) => sum + 4 + byteLength(word), 4);
  return (
    commands.length <= KEYS_PER_REQUEST &&
    commands.reduce((sum, words) => sum + bytesOf(words), 0) <= SMALL_REQUEST_BYTES
  );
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
