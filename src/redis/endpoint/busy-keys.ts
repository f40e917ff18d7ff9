import { byteText } from '@memdb/protocol';
import { type Plan, remoteOf, type ScriptPlan } from '../commands/plan.js';

/** A key that a command uses, and the operation (`plan`) on it. WATCH and EXEC give no `plan`. */
interface KeyUse {
  readonly key: Uint8Array;
  readonly plan?: Plan | ScriptPlan;
}

interface BusyKey {
  /** The number of this connection's commands that are in flight on the key. */
  count: number;
  /**
   * True if the commands in flight on the key are read-modify-writes. `Database.step` orders those itself, so another
   * one need not wait.
   */
  readonly areSteps: boolean;
}

/** The keys on which one connection has a read-then-write command in flight. Later commands on them must wait. */
export class BusyKeys {
  readonly #held: Map<string, BusyKey> = new Map();

  get isEmpty(): boolean {
    return this.#held.size === 0;
  }

  /** Whether a command must wait, because an earlier read-then-write command is in flight on one of its keys. */
  blocks(uses: readonly KeyUse[]): boolean {
    if (this.#held.size === 0) return false;
    return uses.some((use) => {
      const held = this.#held.get(byteText(use.key));
      return held !== undefined && !(held.areSteps && isReadModifyWrite(use));
    });
  }

  /** Marks the keys that are read before they are written as busy, until `replies` settles. */
  markBusyUntilSettled<Replies>(uses: readonly KeyUse[], replies: Promise<Replies>): Promise<Replies> {
    const names: string[] = [];
    for (const use of uses) {
      if (use.plan !== undefined && use.plan.kind !== 'delete' && !isReadModifyWrite(use)) continue;
      const name = byteText(use.key);
      const held = this.#held.get(name);
      if (held === undefined) this.#held.set(name, { count: 1, areSteps: isReadModifyWrite(use) });
      else held.count++;
      names.push(name);
    }
    const release = (): void => {
      for (const name of names) if (--(this.#held.get(name) as BusyKey).count === 0) this.#held.delete(name);
    };
    if (names.length !== 0) replies.then(release, release);
    return replies;
  }
}

/** Whether the operation is a read-modify-write or a script that runs through `Database.step`. */
function isReadModifyWrite({ plan }: KeyUse): boolean {
  return (plan?.kind === 'modify' || plan?.kind === 'script') && remoteOf(plan) === undefined;
}
