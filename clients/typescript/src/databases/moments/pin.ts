import { type MemDbError, PIN_MS, SpaceCommand } from '@memdb/protocol';
import type { StepReply } from '../../calls/commands.js';
import { Alarm } from '../../connection/alarm.js';
import type { CallContext } from '../../request/call-context.js';
import { onAbort } from '../../request/on-abort.js';
import type { RootKey, Words } from '../root-key.js';

const RENEWAL_MS: number = PIN_MS.idle / 3;
/** `close` waits this long for a node that is to release a pin. The pin ends by itself otherwise. */
const RELEASE_TIMEOUT_MS = 500;

/** A root of a space that one node keeps for this client (docs/design/changes.md#pins). It is renewed until it is released, or lost. */
export class Pin {
  readonly #root: RootKey;
  readonly #node: number;
  readonly #id: string;
  readonly #renewal: Alarm;
  readonly #stopListening: (() => void) | undefined;

  /** It ends when the reader's `signal` fires, since a loop that has failed does not close its iterator. */
  constructor(root: RootKey, node: number, id: number, signal: AbortSignal | undefined) {
    this.#root = root;
    this.#node = node;
    this.#id = `${id}`;
    this.#renewal = new Alarm(root.client.ports.timers);
    if (root.calls.isClosed) return;
    root.client.pins.add(this);
    this.#renewal.start(RENEWAL_MS, this.#renew);
    this.#stopListening = onAbort(signal, () => this.release());
    if (signal?.aborted) this.release();
  }

  /** Runs reads on the pinned root. Rejects with `snapshot-lost` if the node has ended the pin. */
  async query(commands: readonly Words[], context: CallContext): Promise<StepReply> {
    try {
      const at = [SpaceCommand.at, this.#id];
      const { stamp, replies } = await this.#root.queryPinned(this.#node, [at, ...commands], context);
      return { stamp, replies: replies.slice(1) };
    } catch (error) {
      if ((error as MemDbError).code === 'snapshot-lost') this.#forget();
      throw error;
    }
  }

  /** It may be called more than once. */
  release(): void {
    if (!this.#forget()) return;
    const context = this.#root.calls.context('this call', { timeoutMs: RELEASE_TIMEOUT_MS });
    this.#root.queryPinned(this.#node, [[SpaceCommand.at, this.#id, 'end']], context).catch(() => {});
  }

  /** Returns whether it was still held. */
  #forget(): boolean {
    this.#renewal.stop();
    this.#stopListening?.();
    return this.#root.client.pins.delete(this);
  }

  /** The reader finds out by itself if a renewal has failed. */
  readonly #renew = (): void => {
    this.#renewal.start(RENEWAL_MS, this.#renew);
    this.query([], this.#root.calls.context('this call')).catch(({ retryable }: MemDbError) => {
      if (!retryable) this.#forget();
    });
  };
}

/** A pin gets this share of a request's time before the reader tries another node. */
export function briefly(context: CallContext): CallContext {
  return context.with({ timeoutMs: Math.ceil(context.timeoutMs / 4), waitsForMajority: false });
}
