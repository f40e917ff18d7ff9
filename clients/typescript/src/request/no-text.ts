import { badArgument } from './failures.js';

/** Makes a template such as `ticket:${handle}` throw MemDbError. It would give `[object Object]`, and so one key for all handles. */
export function refuseAsText<Target extends object>(target: Target, what: string, advice: string): Target {
  const value = refusal(what, advice);
  return Object.defineProperty(target, Symbol.toPrimitive, { value, writable: true, configurable: true });
}

const OF_PROMISE = refusal('a promise', 'await it');

/** Like `refuseAsText`. An assignment is many times as fast as `defineProperty`. Hot path. */
export function refusePromiseAsText<Result>(promise: Promise<Result>): Promise<Result> {
  (promise as { [Symbol.toPrimitive]?: unknown })[Symbol.toPrimitive] = OF_PROMISE;
  return promise;
}

function refusal(what: string, advice: string): () => never {
  return () => {
    throw badArgument(`${what} is no text and no number; ${advice}.`);
  };
}
