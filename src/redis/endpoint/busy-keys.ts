import { byteText } from '@memdb/protocol';
import type { Plan, ScriptPlan } from '../commands/plan.js';

/** A key and its plan. Without a plan, the key belongs to a whole transaction. */
interface Use {
  readonly key: Uint8Array;
  readonly plan?: Plan | ScriptPlan;
}

interface Held {
  /** Commands under way. */
  count: number;
  /** The commands use `Database.step`, which keeps their order, so another such command need not wait. */
  readonly areSteps: boolean;
}

/** The keys on which one connection has a read-then-write command under way. Later commands on them must wait. */
export class BusyKeys {
  readonly #held: Map<string, Held> = new Map();

  get isEmpty(): boolean {
    return this.#held.size === 0;
  }

  /** Whether a command has to wait. */
  blocks(uses: readonly Use[]): boolean {
    if (this.#held.size === 0) return false;
    return uses.some((use) => {
      const held = this.#held.get(byteText(use.key));
      return held !== undefined && !(held.areSteps && isStep(use));
    });
  }

  /** Marks the keys that are read before they are written as busy, until `replies` settles. */
  hold<Replies>(uses: readonly Use[], replies: Promise<Replies>): Promise<Replies> {
    const looking = uses.filter((use) => use.plan === undefined || use.plan.kind === 'delete' || isStep(use));
    if (looking.length === 0) return replies;
    for (const use of looking) {
      const held = this.#held.get(byteText(use.key));
      if (held === undefined) this.#held.set(byteText(use.key), { count: 1, areSteps: isStep(use) });
      else held.count++;
    }
    return replies.finally(() => {
      for (const { key } of looking) {
        const held = this.#held.get(byteText(key));
        if (held !== undefined && --held.count === 0) this.#held.delete(byteText(key));
      }
    });
  }
}

/** Whether the plan runs through `Database.step`. */
function isStep({ plan }: Use): boolean {
  return plan?.kind === 'look' || plan?.kind === 'script';
}
