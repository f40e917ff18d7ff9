import type { KeyContent } from '../../model/apply-change.js';
import type { Database } from '../commands/database.js';
import { execute } from '../commands/execute.js';
import type { KeyPlan, Plan, ScriptPlan } from '../commands/plan.js';
import type { Reply } from '../commands/reply.js';

/** Counts the keyspace hits and misses of read-only commands. */
export class KeyspaceStats {
  hits = 0;
  misses = 0;

  /** Counts one key lookup as a hit or a miss. Hot path. */
  count(isFound: boolean): void {
    if (isFound) this.hits++;
    else this.misses++;
  }

  /** Runs a read-only command on one key, and counts a keyspace hit or miss. */
  async read(database: Database, { key, plan }: KeyPlan<Plan | ScriptPlan>, mayBeStale: boolean): Promise<Reply> {
    if (plan.kind === 'read') {
      const reply = (content: KeyContent): Reply => {
        this.count(content.value !== undefined);
        return plan.reply(content);
      };
      return execute(database, { key, plan: { kind: 'read', reply } }, mayBeStale);
    }
    const reply = await execute(database, { key, plan }, mayBeStale);
    if (plan.kind === 'exists') this.count(reply === 1);
    return reply;
  }
}
