import { AsyncResource } from 'node:async_hooks';
import { MemDbError } from '@memdb/protocol';
import { Alarm } from '../connection/alarm.js';
import type { ClientPorts } from '../ports.js';
import type { CallContext } from '../request/call-context.js';
import type { Lifetime } from '../request/key-requests.js';
import { onAbort } from '../request/on-abort.js';
import { runCallback } from '../request/tracing.js';
import { unfinishedError } from './conflicts.js';
import { type Encoded, isThenable, type UpdateWork } from './json-codec.js';

/** One run of a function: the bytes that it got, and what it has returned or else thrown. */
export interface UpdateRun {
  readonly given: Uint8Array | undefined;
  readonly next?: Encoded<unknown>;
  readonly thrown?: unknown;
}

/** One call of `update`. It ends by itself at its deadline, or when its signal fires. */
export class Update {
  readonly result: Promise<unknown>;
  /** That of its steps. */
  readonly context: CallContext;
  readonly timeoutMs: number;
  readonly endMs: number;
  readonly signal: AbortSignal | undefined;
  /** Undefined keeps the key's expiry. */
  readonly lifetime: Lifetime | undefined;
  /** Whether its function has waited for something. */
  isSlow = false;
  /** A run that has ended after its round. It counts if the key still has the bytes that it got. */
  lateRun: UpdateRun | undefined;
  /** Why a write that it shared was refused. The call fails with that if its time ends before it is tried alone. */
  refusal: MemDbError | undefined;
  conflicts = 0;
  isEnded = false;
  readonly #work: UpdateWork<unknown>;
  /** The function runs in the asynchronous context of its own caller, whoever has begun the round. */
  readonly #scope: AsyncResource = new AsyncResource('MemDbUpdate');
  readonly #deadline: Alarm;
  readonly #stopListening: () => void;
  #resolve!: (result: unknown) => void;
  #reject!: (error: unknown) => void;
  #state: 'waiting' | 'running' | 'writing' | 'writing-alone' = 'waiting';

  constructor(ports: ClientPorts, work: UpdateWork<unknown>, context: CallContext) {
    this.context = context;
    this.timeoutMs = context.timeoutMs;
    this.endMs = ports.clock.monotonicMs() + this.timeoutMs;
    this.signal = context.signal;
    this.lifetime = context.ttlMs + context.expiresAtMs === 0 ? undefined : context;
    this.#work = work;
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#deadline = new Alarm(ports.timers);
    this.#deadline.start(this.timeoutMs, this.#giveUp);
    this.#stopListening = onAbort(this.signal, this.#giveUp);
  }

  /** Returns a promise only if the work does. Never throws or rejects. */
  run(given: Uint8Array | undefined): UpdateRun | Promise<UpdateRun> {
    this.#state = 'running';
    try {
      const next = this.#scope.runInAsyncScope(() => runCallback(() => this.#work(given)));
      if (!isThenable(next)) return this.#ended({ given, next });
      return Promise.resolve(next).then(
        (late) => this.#ended({ given, next: late }),
        (thrown) => this.#ended({ given, thrown }),
      );
    } catch (thrown) {
      return this.#ended({ given, thrown });
    }
  }

  #ended(run: UpdateRun): UpdateRun {
    this.#state = 'waiting';
    return run;
  }

  /**
   * A write with its result is sent, and has `limitMs`. The call waits for that, but for no more than its own time once again. If the
   * write `hasSignal`, it ends the call itself, with an operation id.
   */
  onWriteBegun(limitMs: number, hasSignal: boolean): void {
    this.#state = hasSignal ? 'writing-alone' : 'writing';
    if (limitMs > this.timeoutMs) this.#deadline.start(this.timeoutMs, this.#giveUp);
    else this.#deadline.stop();
  }

  /** Unless the call has ended, that write has had no effect. */
  onWriteEnded(nowMs: number): void {
    this.#state = 'waiting';
    if (this.isEnded) return;
    if (nowMs >= this.endMs || this.signal?.aborted === true) this.#giveUp();
    else this.#deadline.start(this.endMs - nowMs, this.#giveUp);
  }

  finish({ next, thrown }: Omit<UpdateRun, 'given'>): void {
    this.isEnded = true;
    this.#deadline.stop();
    this.#stopListening();
    if (next === undefined) this.#reject(thrown);
    else this.#resolve(next.value);
  }

  readonly #giveUp = (): void => {
    if (this.#state !== 'writing-alone') this.finish({ thrown: this.#unfinishedError() });
  };

  #unfinishedError(): MemDbError {
    const { timeoutMs, signal, conflicts } = this;
    if (this.#state !== 'writing') {
      if (this.refusal !== undefined && signal?.aborted !== true) return this.refusal;
      const waits = this.#state === 'waiting' && conflicts === 0;
      const reason = waits ? 'a read, or the earlier updates of its key, took too long' : undefined;
      return unfinishedError('update', { timeoutMs, signal, conflicts }, reason);
    }
    const [code, what] = signal?.aborted
      ? (['aborted', 'was aborted'] as const)
      : (['timeout', `passed ${timeoutMs} ms (timeoutMs)`] as const);
    const message = `The update ${what} while its write was under way. It may have been applied.`;
    return new MemDbError(code, message, { outcome: 'unknown', cause: signal?.reason });
  }
}
