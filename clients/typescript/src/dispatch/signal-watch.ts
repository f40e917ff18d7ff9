import type { Operation } from '../request/operation.js';

interface SignalSubscription {
  readonly operations: Set<Operation>;
  readonly listener: () => void;
}

/**
 * Aborts operations when their signal fires. Each signal gets one listener for all its operations, because Node.js
 * warns of a leak above ten.
 */
export class SignalWatch {
  readonly #signals: Map<AbortSignal, SignalSubscription> = new Map();
  readonly #abort: (operation: Operation) => void;

  /**
   * `abort` is called for each operation whose signal fires. It must end the operation and unregister it with `drop`.
   */
  constructor(abort: (operation: Operation) => void) {
    this.#abort = abort;
  }

  add(operation: Operation, signal: AbortSignal): void {
    const listened = this.#signals.get(signal) ?? this.#listen(signal);
    listened.operations.add(operation);
  }

  drop(operation: Operation, signal: AbortSignal): void {
    const listened = this.#signals.get(signal);
    if (listened === undefined) return;
    listened.operations.delete(operation);
    if (listened.operations.size > 0) return;
    this.#signals.delete(signal);
    signal.removeEventListener('abort', listened.listener);
  }

  #listen(signal: AbortSignal): SignalSubscription {
    const operations = new Set<Operation>();
    const listener = (): void => {
      for (const operation of operations) this.#abort(operation);
    };
    const listened = { operations, listener };
    this.#signals.set(signal, listened);
    signal.addEventListener('abort', listener, { once: true });
    return listened;
  }
}
