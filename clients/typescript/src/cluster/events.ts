/** Listeners by event name. Unlike Node's EventEmitter, it ignores an `error` that has no listener. */
export class Events<Map extends object> {
  readonly #listeners: { [Name in keyof Map]?: Set<(payload: Map[Name]) => void> } = {};

  on<Name extends keyof Map>(name: Name, listener: (payload: Map[Name]) => void): void {
    this.#listeners[name] ??= new Set();
    this.#listeners[name].add(listener);
  }

  off<Name extends keyof Map>(name: Name, listener: (payload: Map[Name]) => void): void {
    this.#listeners[name]?.delete(listener);
  }

  /**
   * Calls each listener in its own microtask. A listener that throws causes an uncaught exception in the program, and
   * cannot leave the client half-way through a change of state.
   */
  emit<Name extends keyof Map>(name: Name, payload: Map[Name]): void {
    const listeners = this.#listeners[name];
    if (listeners === undefined) return;
    // A test may have faked `queueMicrotask`, but not promises.
    for (const listener of listeners) void Promise.resolve(payload).then(listener).catch(throwUncaught);
  }
}

function throwUncaught(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}
