interface Listener {
  readonly callbacks: Set<() => void>;
  readonly callAll: () => void;
}

const listeners: WeakMap<AbortSignal, Listener> = new WeakMap();

/**
 * Calls `callback` when `signal` fires, until the returned function is called. A signal has one listener however many
 * calls share it, since Node.js warns of a leak at the eleventh.
 */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (signal === undefined) return noop;
  const { callbacks, callAll } = listeners.get(signal) ?? listenTo(signal);
  callbacks.add(callback);
  return () => {
    if (!callbacks.delete(callback) || callbacks.size !== 0) return;
    listeners.delete(signal);
    signal.removeEventListener('abort', callAll);
  };
}

function listenTo(signal: AbortSignal): Listener {
  const callbacks = new Set<() => void>();
  const callAll = (): void => {
    for (const callback of callbacks) callback();
  };
  listeners.set(signal, { callbacks, callAll });
  signal.addEventListener('abort', callAll);
  return { callbacks, callAll };
}

function noop(): void {}
