import { byteText, type CommandWords, type KeyChange, MemDbError, textBytes } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { Database } from './database.js';
import { write } from './execute.js';
import { CROSS_SLOT_ERROR, KeyView } from './key-view.js';
import { KEYS_IN_FLIGHT_MAX, KeyConcurrencyLimiter } from './key-window.js';
import { type KeyPlan, type ModifyResult, type Plan, remoteOf, type ScriptPlan } from './plan.js';
import { NULL_ARRAY, RedisError, type Reply } from './reply.js';
import { REPLY_BYTES_MAX, replyValueBytes } from './reply-size.js';
import type { ParsedScript, Script } from './scripts.js';

/** A parsed command: the operation (plan) to run on each of its keys, and `join`, which combines their replies. */
export interface ParsedCommand {
  readonly plans: readonly KeyPlan[];
  readonly join: (replies: readonly Reply[]) => Reply;
}

/** A parsed command whose per-key operations may include a Lua script, and so may be asynchronous. */
export interface ParsedCommandOrScript {
  readonly plans: readonly KeyPlan<Plan | ScriptPlan>[];
  readonly join: (replies: readonly Reply[]) => Reply | Promise<Reply>;
  /** The command as the key's proposer would get it. Each command of a transaction has this. */
  readonly words?: CommandWords;
  /** The script that `words` runs, if it does. */
  readonly parsed?: ParsedScript;
  /** Such a command waits for the connection's earlier ones, so that messages keep their order, and follow writes. */
  readonly mayPublish?: boolean;
}

/**
 * `memdb.unchanged counter node isPresent`: the commands after it run only if the key still has that version. In an
 * atomic database its arguments are keys and their versions in turn.
 */
export const UNCHANGED: Uint8Array = textBytes('memdb.unchanged');

/** A watched key, with its content at the time of WATCH. For an atomic database: its root key, and its `UNCHANGED`. */
export type Watched =
  | { readonly key: Uint8Array; readonly content: KeyContent; readonly guard?: undefined }
  | { readonly key: Uint8Array; readonly content?: undefined; readonly guard: CommandWords };

const [EVALSHA, EVALSHA_RO] = ['evalsha', 'evalsha_ro'].map(textBytes);
const PING: CommandWords = [textBytes('ping')];

/** A transaction yields to the event loop after this much work, in units of one copied byte: a few milliseconds. */
const CPU_COST_BETWEEN_YIELDS: number = 8 * 1024 * 1024;
const CPU_COST_PER_KEY_OPERATION: number = 16 * 1024;
const COPY_LIMIT_ERROR = `ERR this transaction needs more than ${REPLY_BYTES_MAX / 2 ** 20} MiB for copies of values, and nothing was changed; split it, or read less in it`;

const ABSENT_KEY_CONTENT: KeyContent = { value: undefined, expiresAtMs: 0, stamp: { counter: 0, node: 0 } };
const PRESENT_KEY_PLACEHOLDER: KeyContent = { ...ABSENT_KEY_CONTENT, value: new Uint8Array(0) };

/**
 * A no-op write, used only to make its key serial (managed by Paxos). Its condition never holds: no node has number 0.
 */
const NO_CHANGE: KeyChange = {
  condition: { kind: 'stamp', stamp: { counter: 1, node: 0 } },
  effect: { kind: 'keep' },
  expiry: { kind: 'keep' },
  tells: 'nothing',
};

/**
 * Reads the version of a key for WATCH to compare at EXEC. An absent key is first made serial (managed by Paxos), so
 * that only a write changes its version stamp. Otherwise its stamp would be the tombstone purge watermark, which
 * differs between replicas and rises without any write to the key.
 */
export async function watchedVersion(database: Database, key: Uint8Array): Promise<KeyContent> {
  const content = await database.get(key);
  if (content.value !== undefined) return content;
  try {
    await database.change(key, NO_CHANGE);
  } catch (error) {
    // A client that may only read the key does without. At worst its EXEC aborts although nothing was written.
    if (!(error instanceof MemDbError && error.code === 'not-permitted')) throw error;
  }
  return database.get(key);
}

/**
 * Runs the commands between MULTI and EXEC, unless the watched key has changed. Commands that read or compare must all
 * use one key, which changes atomically. Plain writes, DEL and EXISTS may use several keys: each key gets one write,
 * other clients may see some keys written before the rest, and DEL and EXISTS count what was there just before.
 * Commands without a key, such as PUBLISH, run after the commit.
 */
export async function runTransaction(
  database: Database,
  steps: readonly ParsedCommandOrScript[],
  watched: Watched | undefined,
): Promise<readonly Reply[] | typeof NULL_ARRAY> {
  const keyed = steps.filter(({ plans }) => plans.length !== 0);
  const committed = await runOnKeys(database, keyed, watched);
  if (committed === NULL_ARRAY || keyed.length === steps.length) return committed;
  const keyless = steps.filter(({ plans }) => plans.length === 0).map(afterCommit);
  const others = await runCommandsOnViews(database, keyless, () => new KeyView(undefined));
  let [nextKeyed, nextOther] = [0, 0];
  return steps.map(({ plans }) => (plans.length === 0 ? others[nextOther++] : committed[nextKeyed++]));
}

/** A failure after the commit is the reply of its command. As the reply to EXEC it would say that nothing was done. */
function afterCommit({ plans, join }: ParsedCommandOrScript): ParsedCommandOrScript {
  const joinOrFail = async (): Promise<Reply> => {
    try {
      return await join([]);
    } catch (error) {
      throw error instanceof MemDbError ? new RedisError(`ERR ${error.message}`) : error;
    }
  };
  return { plans, join: joinOrFail };
}

async function runAtProposer(
  database: Database,
  key: Uint8Array,
  steps: readonly ParsedCommandOrScript[],
  watched: Watched | undefined,
): Promise<readonly Reply[] | typeof NULL_ARRAY> {
  // No replies mean that a watched key has changed, so there must be a command.
  const commands = steps.length === 0 ? [PING] : wordsOfSteps(steps);
  if (watched !== undefined) commands.unshift(watched.guard ?? guardOf(watched.content));
  const onlyReads = steps.every(({ plans }) => plans.every(({ plan }) => remoteOf(plan)?.isWrite === false));
  const replies = await database.execute(key, commands, !onlyReads);
  return replies.length === 0 ? NULL_ARRAY : replies.slice(0, steps.length);
}

/** The source of a script is sent with its first call alone. A transaction may call one script a thousand times. */
function wordsOfSteps(steps: readonly ParsedCommandOrScript[]): CommandWords[] {
  const sent = new Set<Script>();
  return steps.map(({ words = [], parsed }) => {
    if (parsed === undefined) return words;
    const { script, call } = parsed;
    if (sent.has(script)) return [call.isReadOnly ? EVALSHA_RO : EVALSHA, textBytes(script.sha), ...words.slice(2)];
    sent.add(script);
    return words;
  });
}

function guardOf({ stamp, value }: KeyContent): CommandWords {
  return [UNCHANGED, ...[stamp.counter, stamp.node, Number(value !== undefined)].map((one) => textBytes(`${one}`))];
}

async function runOnKeys(
  database: Database,
  steps: readonly ParsedCommandOrScript[],
  watched: Watched | undefined,
): Promise<readonly Reply[] | typeof NULL_ARRAY> {
  const keys = keysOf(steps, watched?.key);
  // Request deadlines count from the start of the event loop turn, and parsing a long transaction may take long.
  if (steps.length > KEYS_IN_FLIGHT_MAX) await database.pause();
  const written = watched === undefined ? await tryRunAsBlindWrites(database, steps, keys) : undefined;
  if (written !== undefined) return written;
  if (keys.length !== 1) throw new RedisError(CROSS_SLOT_ERROR);
  const [key] = keys;
  if (watched?.guard !== undefined || steps.some(({ plans }) => plans.some(({ plan }) => remoteOf(plan) !== undefined)))
    return runAtProposer(database, key, steps, watched);
  return database.step(key, async (view) => {
    if (watched !== undefined && !view.isUnchangedSince(watched.content)) return NULL_ARRAY;
    // Other clients' steps share `view`. A private view keeps the writes of an aborted transaction out of it.
    const modify = async (content: KeyContent): Promise<ModifyResult> => {
      const own = new KeyView(content);
      const reply = await runCommandsOnViews(database, steps, () => own);
      return { reply, ...(own.next && { next: own.next }) };
    };
    return (await view.runPlanOrScript({ kind: 'script', modify })) as readonly Reply[];
  });
}

/**
 * Runs a transaction as unconditional writes. Returns undefined, with nothing written, if a command must read its key.
 */
async function tryRunAsBlindWrites(
  database: Database,
  steps: readonly ParsedCommandOrScript[],
  keys: readonly Uint8Array[],
): Promise<readonly Reply[] | undefined> {
  const counts = keys.length > 1 && readsOnlyExistence(steps);
  if (!counts && readsBeforeWriting(steps)) return undefined;
  const window = new KeyConcurrencyLimiter();
  const contents = counts ? await window.map(keys, (key) => presenceOf(database, key)) : [];
  const views = new Map(keys.map((key, at) => [byteText(key), new KeyView(contents[at])]));
  const replies = await runCommandsOnViews(database, steps, (key) => views.get(byteText(key)) as KeyView);
  await window.map(keys, async (key) => {
    const next = views.get(byteText(key))?.next;
    if (next !== undefined) await write(database, key, next);
  });
  return replies;
}

/** Reads only whether a key exists, which suffices for DEL and EXISTS. Many values might not fit into memory. */
async function presenceOf(database: Database, key: Uint8Array): Promise<KeyContent> {
  return (await database.has(key)) ? PRESENT_KEY_PLACEHOLDER : ABSENT_KEY_CONTENT;
}

/** Whether a command needs the content of a key that no earlier command has written, or needs its proposer. */
function readsBeforeWriting(steps: readonly ParsedCommandOrScript[]): boolean {
  const written = new Set<string>();
  for (const { plans } of steps) {
    for (const { key, plan } of plans) {
      const remote = remoteOf(plan);
      if (plan.kind === 'write') written.add(byteText(key));
      else if (!written.has(byteText(key)) || (remote !== undefined && remote.isOptional !== true)) return true;
    }
  }
  return false;
}

/** Whether a transaction's commands read keys, but only to learn whether they exist, as DEL and EXISTS do. */
function readsOnlyExistence(steps: readonly ParsedCommandOrScript[]): boolean {
  const kinds = new Set(steps.flatMap(({ plans }) => plans.map(({ plan }) => plan.kind)));
  kinds.delete('write');
  return kinds.size > 0 && [...kinds].every((kind) => kind === 'delete' || kind === 'exists');
}

/**
 * Runs a transaction's commands in order on private copies of their keys, and returns the replies. A failed command
 * does not stop the others. Throws RedisError if all together copy too many bytes.
 */
async function runCommandsOnViews(
  database: Database,
  steps: readonly ParsedCommandOrScript[],
  viewOf: (key: Uint8Array) => KeyView,
): Promise<readonly Reply[]> {
  const replies: Reply[] = [];
  let copiedBytes = 0;
  let runs = 0;
  let workAtPause = 0;
  const pace = async (): Promise<void> => {
    const work = ++runs * CPU_COST_PER_KEY_OPERATION + copiedBytes;
    if (work - workAtPause < CPU_COST_BETWEEN_YIELDS) return;
    workAtPause = work;
    await database.pause();
  };
  for (const { plans, join } of steps) {
    try {
      const parts: Reply[] = [];
      for (const { key, plan } of plans) {
        await pace();
        const view = viewOf(key);
        const before = view.copiedBytes;
        const part = await view.runPlanOrScript(plan);
        copiedBytes += plan.kind === 'script' ? replyValueBytes(part) : view.copiedBytes - before;
        parts.push(part);
      }
      if (plans.length === 0) await pace();
      replies.push(await join(parts));
    } catch (error) {
      if (!(error instanceof RedisError)) throw error;
      replies.push(error);
    }
    if (copiedBytes > REPLY_BYTES_MAX) throw new RedisError(COPY_LIMIT_ERROR);
  }
  return replies;
}

/** The distinct keys of a transaction, including the watched one. */
export function keysOf(steps: readonly ParsedCommandOrScript[], watched: Uint8Array | undefined): Uint8Array[] {
  const keys = steps.flatMap(({ plans }) => plans.map(({ key }) => key));
  if (watched !== undefined) keys.push(watched);
  return [...new Map(keys.map((key) => [byteText(key), key])).values()];
}

/** Removes duplicates from a list of per-key operations, keeping the last one for each key. */
export function lastOfEachKey(plans: readonly KeyPlan[]): readonly KeyPlan[] {
  if (plans.length < 2) return plans;
  return [...new Map(plans.map((plan) => [byteText(plan.key), plan])).values()];
}
