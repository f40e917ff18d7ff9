import { keyHash, MemDbError, viewOf } from '@memdb/protocol';
import type { OperationOptions } from '../options.js';
import type { ClientPorts } from '../ports.js';
import type { CallContext, Lane } from '../request/call-context.js';
import { abortedBeforeStartError } from '../request/failures.js';
import { onAbort } from '../request/on-abort.js';
import { backoffMs, pause } from '../request/retry.js';
import { withCall } from '../request/tracing.js';
import { checkSignal } from './arguments.js';
import type { Calls } from './calls.js';
import { checkTimeoutMs } from './settings.js';
import type { SendPoll } from './watch-source.js';

/** Extra time that a node gets to answer a long poll, beyond the wait that the request asks for. */
const LONG_POLL_GRACE_MS = 5000;
/** The initial and the maximum back-off after a failure. */
const BACKOFF_FIRST_MS = 20;
const BACKOFF_MAX_MS = 1000;

/** Runs the long polls of one watch, one at a time. If a node fails, it uses another, for up to the watch's `timeoutMs`. */
export class Poller {
  /** Of its requests, which keep no order with the program's calls. */
  readonly context: CallContext;
  isEnded = false;
  readonly #calls: Calls;
  readonly #ports: ClientPorts;
  readonly #name: string;
  readonly #signal: AbortSignal | undefined;
  readonly #timeoutMs: number;
  /** Aborted to cancel the current long poll or back-off. */
  readonly #stopper: AbortController = new AbortController();
  /**
   * Selects the node to poll. It starts as a hash of the prefix, so that watches of one prefix share a node, which
   * reads each changed key once for all of them.
   */
  #partition: number;
  /** Whether a node has answered yet. Until then polls do not wait, so a bad resume token fails fast. */
  #isAnswered = false;

  /** `name` is that of the program's call. Throws MemDbError for invalid options. */
  constructor(
    calls: Calls,
    ports: ClientPorts,
    name: string,
    prefix: Uint8Array,
    options: OperationOptions,
    lane?: Lane,
  ) {
    const { signal, timeoutMs } = options;
    if (signal !== undefined) checkSignal(signal);
    this.context = calls.context('this call').with({ signal: this.#stopper.signal, isOrdered: false, lane });
    this.#calls = calls;
    this.#ports = ports;
    this.#name = name;
    this.#signal = signal;
    this.#timeoutMs = timeoutMs === undefined ? Number.POSITIVE_INFINITY : checkTimeoutMs(timeoutMs);
    this.#partition = keyHash(prefix, viewOf(prefix), 0, prefix.length, 0);
  }

  /** Whether the watch is still running. Throws if the caller's abort signal has fired. */
  isActive(): boolean {
    if (!this.isEnded && this.#signal?.aborted === true) {
      this.#stopper.abort();
      throw abortedBeforeStartError(this.#signal);
    }
    return !this.isEnded;
  }

  end(): void {
    this.isEnded = true;
    this.#stopper.abort();
  }

  /** Tries until `attempt` succeeds. `plan` gets the longest wait that a node may be asked for. Undefined if the watch is stopped. */
  async run<Plan extends { readonly waitMs: number }, Result>(
    plan: (waitMsMax: number) => Plan,
    attempt: (planned: Plan, send: SendPoll, context: CallContext) => Promise<Result>,
    onRetry?: () => void,
  ): Promise<Result | undefined> {
    const { clock, timers, random } = this.#ports;
    const { signal } = this.#stopper;
    const endMs = clock.monotonicMs() + this.#timeoutMs;
    using _ = { [Symbol.dispose]: onAbort(this.#signal, () => this.#stopper.abort()) };
    for (let failures = 0; !signal.aborted; failures++) {
      const leftMs = endMs - clock.monotonicMs();
      const planned = plan(this.#isAnswered ? leftMs / 2 : 0);
      const timeoutMs = Math.max(1, Math.ceil(Math.min(leftMs, planned.waitMs + LONG_POLL_GRACE_MS)));
      const context = this.context.with({ timeoutMs, waitsForMajority: false });
      try {
        const result = await attempt(planned, this.#senderWithin(context), context);
        this.#isAnswered = true;
        return result;
      } catch (error) {
        if (!(error instanceof MemDbError)) throw error;
        if (error.code === 'client-closed') this.isEnded = true;
        if (signal.aborted || this.isEnded) break;
        const pauseMs = backoffMs(failures, BACKOFF_FIRST_MS, BACKOFF_MAX_MS, random);
        if (!error.retryable || clock.monotonicMs() + pauseMs >= endMs) throw withCall(error, this.#name, undefined);
        this.#partition++;
        onRetry?.();
        await pause(timers, pauseMs, signal);
      }
    }
    return undefined;
  }

  #senderWithin(context: CallContext): SendPoll {
    const target = { kind: 'partition', partition: this.#partition } as const;
    return (opcode, body, read) =>
      this.#calls.sendLongPoll(
        { opcode, body, target, isLongPoll: true, read },
        context,
        this.#stopper,
        !this.#isAnswered,
      );
  }
}
