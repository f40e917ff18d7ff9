import { NameMap } from '@memdb/protocol';
import type { Calls } from '../calls/calls.js';
import type { OperationOptions } from '../options.js';
import type { ClientPorts } from '../ports.js';
import { abortedBeforeStartError, behindError } from '../request/failures.js';
import { onAbort } from '../request/on-abort.js';
import { type CallWork, PART_OF_CALL, type SharedWork } from './home.js';
import { KeyTurns } from './key-turns.js';

interface Waiter {
  readonly isDrop: boolean;
  readonly begin: () => void;
}

/** A space on which the client has calls. */
interface InUse extends SharedWork {
  readonly name: string;
  running: number;
  isDropping: boolean;
  /** A `drop` and the calls after it, in their order. */
  waiting: Set<Waiter> | undefined;
}

/**
 * A client's calls on spaces, whichever handles make them (docs/design/client.md#spaces). It keeps nothing of a space without calls.
 *
 * Invariant: **a `drop` runs alone, after the earlier calls on its space and before the later ones**.
 */
export class SpaceCalls {
  readonly #calls: Calls;
  readonly #ports: ClientPorts;
  readonly #byName: NameMap<InUse> = new NameMap();

  constructor(calls: Calls, ports: ClientPorts) {
    this.#calls = calls;
    this.#ports = ports;
  }

  /** `name` has one character for each byte. Hot path. */
  run<Result>(
    name: string,
    isDrop: boolean,
    options: OperationOptions | undefined,
    work: CallWork<Result>,
  ): Promise<Result> {
    let space = this.#byName.get(name);
    if (space === undefined) {
      space = { name, turns: new KeyTurns(), running: 0, isDropping: false, waiting: undefined };
      this.#byName.set(name, space);
    }
    const isPart = (options as { [PART_OF_CALL]?: true } | undefined)?.[PART_OF_CALL] === true;
    if (isPart || (!space.waiting?.size && mayBegin(space, isDrop))) return this.#begin(space, isDrop, options, work);
    return this.#calls.runLongCall(options, this.#wait.bind(this, space, isDrop, work)) as Promise<Result>;
  }

  #begin<Result>(
    space: InUse,
    isDrop: boolean,
    options: OperationOptions | undefined,
    work: CallWork<Result>,
  ): Promise<Result> {
    space.running++;
    space.isDropping ||= isDrop;
    const end = (): void => {
      space.running--;
      if (isDrop) space.isDropping = false;
      this.#goOn(space);
    };
    let result: Promise<Result>;
    try {
      result = work(space, options);
    } catch (error) {
      result = Promise.reject(error);
    }
    result.then(end, end);
    return result;
  }

  #wait(space: InUse, isDrop: boolean, work: CallWork<unknown>, options: OperationOptions): Promise<unknown> {
    const { clock, timers } = this.#ports;
    const { signal } = options;
    const timeoutMs = this.#calls.timeoutOf(options);
    const endMs = clock.monotonicMs() + timeoutMs;
    if (signal?.aborted === true) throw abortedBeforeStartError(signal);
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        space.waiting?.delete(waiter);
        timers.stop(timer);
        stopListening();
      };
      const begin = (): void => {
        leave();
        // A write that began just before its deadline would needlessly end as `unknown`.
        const leftMs = Math.ceil(Math.max(timeoutMs / 2, endMs - clock.monotonicMs()));
        resolve(this.#begin(space, isDrop, { ...options, timeoutMs: leftMs }, work));
      };
      const giveUp = (): void => {
        leave();
        const awaited = isDrop
          ? 'the earlier calls on its space'
          : 'a drop of its space, which waits for running transactions; inside one, use only tx';
        reject(signal?.aborted === true ? abortedBeforeStartError(signal) : behindError(timeoutMs, awaited));
        this.#goOn(space);
      };
      const waiter = { isDrop, begin };
      const timer = timers.start(timeoutMs, giveUp);
      const stopListening = onAbort(signal, giveUp);
      space.waiting ??= new Set();
      space.waiting.add(waiter);
    });
  }

  /** Waiting calls begin in this very step, so that no new one can pass them. */
  #goOn(space: InUse): void {
    if (space.waiting !== undefined)
      for (const { isDrop, begin } of space.waiting) {
        if (!mayBegin(space, isDrop)) break;
        begin();
      }
    if (space.running === 0) this.#byName.delete(space.name);
  }
}

function mayBegin({ running, isDropping }: InUse, isDrop: boolean): boolean {
  return isDrop ? running === 0 : !isDropping;
}
