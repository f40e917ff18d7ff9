import { badArgument } from './failures.js';

/** Makes a template such as `ticket:${handle}` throw MemDbError. It would give `[object Object]`, and so one key for all handles. */
export function refuseAsText<Target extends object>(target: Target, what: string, advice: string): Target {
  const value = (): never => {
    throw badArgument(`${what} is no text and no number; ${advice}.`);
  };
  return Object.defineProperty(target, Symbol.toPrimitive, { value, writable: true, configurable: true });
}
