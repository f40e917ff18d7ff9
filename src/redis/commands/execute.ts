import type { Database } from './database.js';
import { type KeyPlan, type NextContent, type Plan, remoteOf, type ScriptPlan } from './plan.js';
import { firstReply, type Reply } from './reply.js';

/** Executes one command's operation on one key (a plan). With `mayBeStale`, a single replica may answer a pure read. */
export function execute(
  database: Database,
  { key, plan }: KeyPlan<Plan | ScriptPlan>,
  mayBeStale = false,
): Promise<Reply> {
  const remote = remoteOf(plan);
  if (remote !== undefined) return database.execute(key, [remote.words], remote.isWrite).then(firstReply);
  if (plan.kind === 'modify' || plan.kind === 'script') return database.step(key, (view) => view.runPlanOrScript(plan));
  return executeDirectly(database, key, plan, mayBeStale);
}

async function executeDirectly(
  database: Database,
  key: Uint8Array,
  plan: Exclude<Plan, { kind: 'modify' }>,
  mayBeStale: boolean,
): Promise<Reply> {
  switch (plan.kind) {
    case 'write':
      await write(database, key, plan.next);
      return plan.reply;
    case 'exists':
      return (await database.has(key, mayBeStale)) ? 1 : 0;
    case 'delete':
      if (!(await database.has(key))) return 0;
      await database.delete(key);
      return 1;
    case 'read':
      return plan.reply(await database.get(key, mayBeStale));
    case 'change':
      return plan.reply(await database.change(key, plan.change));
  }
}

/** Sets or deletes a key unconditionally. */
export async function write(database: Database, key: Uint8Array, next: NextContent): Promise<void> {
  if (next.value === undefined) await database.delete(key);
  else await database.set(key, next.value, next.expiresAtMs, next.isAbsolute);
}
