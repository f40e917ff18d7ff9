import type { Arguments } from '../commands/core/arguments.js';
import type { Reply } from '../commands/core/reply.js';

/** A command that is ready to begin. */
export interface Route {
  readonly keys: Arguments;
  /**
   * What it needs besides the order that each key's operations have anyway. `hold`: it takes several operations, so later
   * commands on its keys wait for it. `after`: it waits for all earlier commands. `alone`: and all later ones for it.
   */
  readonly order: 'hold' | 'after' | 'alone' | undefined;
  readonly start: () => Reply | Promise<Reply>;
  /** Whether a failure may leave some of its keys written. */
  readonly writesSeveral?: boolean;
}

/** Keeps the order of the commands of one connection. They begin in the order in which they came. */
export class CommandOrder {
  /** Whether a command runs for which all later ones wait. */
  isTaken = false;
  readonly #held: Set<string> = new Set();

  /** Hot path. */
  get holdsKeys(): boolean {
    return this.#held.size !== 0;
  }

  holds(key: string): boolean {
    return this.#held.has(key);
  }

  /** Whether a command must wait until one of the `pending` earlier ones has ended. */
  blocks({ keys, order }: Pick<Route, 'keys' | 'order'>, pending: number): boolean {
    if (this.isTaken || (pending > 0 && (order === 'after' || order === 'alone'))) return true;
    return this.holdsKeys && keys.some((key) => this.#held.has(key));
  }

  /** Begins a command that nothing `blocks`. */
  begin({ keys, order, start }: Route): Reply | Promise<Reply> {
    const running = start();
    if (!(running instanceof Promise) || order === undefined) return running;
    if (order === 'alone') this.isTaken = true;
    else for (const key of keys) this.#held.add(key);
    return running.finally(() => {
      if (order === 'alone') this.isTaken = false;
      else for (const key of keys) this.#held.delete(key);
    });
  }
}
