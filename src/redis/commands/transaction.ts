import type { KeyContent } from '../../model/apply-change.js';
import { allDone } from './all-done.js';
import type { Database } from './database.js';
import { write } from './execute.js';
import { CROSS_SLOT, KeyView } from './key-view.js';
import type { KeyPlan, Plan, ScriptPlan } from './plan.js';
import { NO_LIST, RedisError, type Reply } from './reply.js';

/** One command of a transaction: what it does to its keys, and what it answers then. */
export interface Step {
  readonly plans: readonly KeyPlan[];
  readonly join: (replies: readonly Reply[]) => Reply;
}

/** The same of a command that runs a script, which takes its time. */
export interface ScriptStep {
  readonly plans: readonly KeyPlan<Plan | ScriptPlan>[];
  readonly join: (replies: readonly Reply[]) => Reply | Promise<Reply>;
}

/** A key that is watched, and what it held then. */
export interface Watched {
  readonly key: Uint8Array;
  readonly content: KeyContent;
}

/**
 * Runs the commands between MULTI and EXEC, unless a watched key has changed. Commands that only write are folded into one
 * write for each key, and others may see some of the keys written before the rest. So are DEL and EXISTS: of several keys they
 * count what was there just before. Commands that read or compare have to be about one key, which changes in one step.
 */
export async function transact(
  database: Database,
  steps: readonly ScriptStep[],
  watched: readonly Watched[],
): Promise<readonly Reply[] | typeof NO_LIST> {
  const keys = distinct([
    ...steps.flatMap(({ plans }) => plans.map(({ key }) => key)),
    ...watched.map(({ key }) => key),
  ]);
  const written = watched.length === 0 ? await writeBlindly(database, steps, keys) : undefined;
  if (written !== undefined) return written;
  if (keys.length !== 1) throw new RedisError(CROSS_SLOT);
  const [key] = keys;
  return database.step(key, async (view) => {
    const hasChanged = watched.some(({ content }) => !view.isAsAt(content));
    return hasChanged ? NO_LIST : runSteps(steps, () => view);
  });
}

/** Undefined where a command needs to know what its key holds; nothing was written then. */
async function writeBlindly(
  database: Database,
  steps: readonly ScriptStep[],
  keys: readonly Uint8Array[],
): Promise<readonly Reply[] | undefined> {
  const counts = keys.length > 1 && countsOnly(steps);
  const contents = counts ? await allDone(keys.map((key) => database.get(key))) : [];
  const views = new Map(keys.map((key, at) => [nameOf(key), new KeyView(contents[at])]));
  const replies = await runSteps(steps, (key) => views.get(nameOf(key)));
  if (replies.some((reply) => reply instanceof RedisError && reply.message === CROSS_SLOT)) return undefined;
  await allDone(
    keys.map(async (key) => {
      const next = views.get(nameOf(key))?.next;
      if (next !== undefined) await write(database, key, next);
    }),
  );
  return replies;
}

/** Whether all that the commands need to know is which keys have a value, as DEL and EXISTS do. */
function countsOnly(steps: readonly ScriptStep[]): boolean {
  const kinds = new Set(steps.flatMap(({ plans }) => plans.map(({ plan }) => plan.kind)));
  kinds.delete('write');
  return kinds.size > 0 && [...kinds].every((kind) => kind === 'delete' || kind === 'exists');
}

/** A command that fails does not keep the others from running. */
async function runSteps(
  steps: readonly ScriptStep[],
  viewOf: (key: Uint8Array) => KeyView | undefined,
): Promise<readonly Reply[]> {
  const replies: Reply[] = [];
  for (const { plans, join } of steps) {
    try {
      const parts: Reply[] = [];
      for (const { key, plan } of plans) {
        parts.push((await viewOf(key)?.runLater(plan)) ?? null);
      }
      replies.push(await join(parts));
    } catch (error) {
      if (!(error instanceof RedisError)) throw error;
      replies.push(error);
    }
  }
  return replies;
}

function distinct(keys: readonly Uint8Array[]): Uint8Array[] {
  return [...new Map(keys.map((key) => [nameOf(key), key])).values()];
}

/** Where a command names a key several times, what it says last. */
export function lastOfEachKey(plans: readonly KeyPlan[]): readonly KeyPlan[] {
  return [...new Map(plans.map((plan) => [nameOf(plan.key), plan])).values()];
}

/** A key as text that no other key has. */
export function nameOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
}
