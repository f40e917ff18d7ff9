import type { KeyContent } from '../../model/apply-change.js';
import type { Database } from '../commands/database.js';
import { execute } from '../commands/execute.js';
import type { KeyPlan, Plan, ScriptPlan } from '../commands/plan.js';
import type { Reply } from '../commands/reply.js';

/** Counts the keys that commands which only read have found, and have not. */
export class Lookups {
  hits = 0;
  misses = 0;

  /** Hot. */
  count(isFound: boolean): void {
    if (isFound) this.hits++;
    else this.misses++;
  }

  /** Runs a plan of such a command, and counts its key. */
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
