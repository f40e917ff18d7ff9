import { MemDbError } from '@memdb/protocol';
import { NULL_ARRAY, RedisError, type Reply } from '../commands/core/reply.js';
import { findCommand } from '../commands/table.js';
import type { ConnectionState } from '../endpoint/connection-state.js';
import type { RespRequest } from '../endpoint/resp-reader.js';
import type { Monitors, Seen } from './monitors.js';

/** Reports the commands of one connection to the monitors, in their order. Those of a transaction count only if EXEC runs them. */
export class MonitoredCommands {
  readonly #monitors: Monitors;
  readonly #state: ConnectionState;
  readonly #fail: (error: unknown) => void;
  #queued: Seen[] = [];
  /** Set while reports wait for the outcome of an EXEC. */
  #held: Promise<void> | undefined;

  constructor(monitors: Monitors, state: ConnectionState, fail: (error: unknown) => void) {
    this.#fail = fail;
    this.#monitors = monitors;
    this.#state = state;
  }

  /** `outcome` is what the command has returned, if it came after MULTI. */
  onBegun(request: RespRequest, outcome?: Reply | Promise<Reply>): void {
    const seen = this.#monitors.describe(this.#state, request);
    const command = findCommand(request.word(0));
    if (outcome === undefined || !this.#monitors.mayBeOn) this.#queued = [];
    if (seen === undefined) return;
    if (outcome !== undefined && !command?.runsWhile.includes('queueing')) {
      if (!(outcome instanceof RedisError)) this.#queued.push(seen);
    } else if (outcome !== undefined && command?.name === 'exec') {
      const queued = this.#queued.splice(0).map(([, ...rest]): Seen => [seen[0], ...rest]);
      this.#reportLater(mayHaveRun(outcome).then((hasRun) => (hasRun ? [...queued, seen] : [seen])));
    } else if (this.#held === undefined) this.#monitors.report(seen);
    else this.#reportLater([seen]);
  }

  #reportLater(commands: Seen[] | Promise<Seen[]>): void {
    const held = Promise.all([commands, this.#held]).then(([all]) => {
      for (const seen of all) this.#monitors.report(seen);
      if (this.#held === held) this.#held = undefined;
    });
    this.#held = held;
    held.catch(this.#fail);
  }
}

function mayHaveRun(exec: Reply | Promise<Reply>): Promise<boolean> {
  return Promise.resolve(exec).then(
    (reply) => reply !== NULL_ARRAY && !(reply instanceof RedisError),
    (error: unknown) => error instanceof MemDbError && error.outcome === 'unknown',
  );
}
