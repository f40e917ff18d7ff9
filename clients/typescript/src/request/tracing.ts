import { tracingChannel } from 'node:diagnostics_channel';
import { MemDbError } from '@memdb/protocol';
import type { Key } from '../options.js';
import { isBytes } from './text.js';

/** What the subscribers of the tracing channel `memdb:call` get. It is one object for all events of a call. */
export interface TracedCall {
  /** The method, such as `get`, `counter.add` or `transaction`. */
  readonly call: string;
  /** The key, or the name of the counter or lock; undefined for a call with many keys. */
  readonly key: Key | undefined;
  /** The number of the database's handle; undefined for other calls. */
  readonly database: number | undefined;
  /** The name of the space; undefined for a call in none. */
  readonly space: Key | undefined;
  result?: unknown;
  error?: unknown;
}

/** Where the keys of a call are: the number of a database, or the name of a space. */
export type Store = number | Key;

const CHANNEL = tracingChannel<TracedCall>('memdb:call');
const { start, end, asyncStart, asyncEnd, error: failure } = CHANNEL;
/** Whether a traced call is beginning. The methods that it calls at once are part of it. */
let isBeginning = false;

/** Hot path. */
export function isTraced(): boolean {
  return (
    (start.hasSubscribers ||
      asyncEnd.hasSubscribers ||
      failure.hasSubscribers ||
      asyncStart.hasSubscribers ||
      end.hasSubscribers) &&
    !isBeginning
  );
}

/**
 * Runs a call of the program: publishes it if anybody subscribes, and names it in its error, which `begin` may also throw.
 * `resultOf` spares a call that converts its reply a further promise. Hot path.
 */
export function runCall<Reply, Result = Reply>(
  call: string,
  key: Key | undefined,
  store: Store | undefined,
  begin: () => Promise<Reply>,
  resultOf?: (reply: Reply) => Result,
): Promise<Result> {
  if (isTraced()) {
    const run = () => runCall(call, key, store, begin, resultOf);
    const [database, space] = typeof store === 'number' ? [store, undefined] : [undefined, store];
    return CHANNEL.tracePromise(() => withBeginning(true, run), {
      call,
      key,
      database,
      space,
    }) as unknown as Promise<Result>;
  }
  const fail = (error: unknown) => Promise.reject(error instanceof MemDbError ? withCall(error, call, key) : error);
  try {
    return begin().then(resultOf, fail);
  } catch (error) {
    return fail(error);
  }
}

/** Runs a function of the program within a call, so that its own calls are traced. */
export function runCallback<Result>(work: () => Result): Result {
  return withBeginning(false, work);
}

function withBeginning<Result>(value: boolean, work: () => Result): Result {
  const before = isBeginning;
  isBeginning = value;
  try {
    return work();
  } finally {
    isBeginning = before;
  }
}

/** Names the call in an error. One that has a name already may be that of another call too, and is copied. */
export function withCall(error: MemDbError, call: string, key: Key | undefined): MemDbError {
  if (error.call === call && error.key === key) return error;
  const named = error.call === undefined ? error : new MemDbError(error.code, error.message, error);
  const stack = named.stack?.replace(/^\w*Error:/, `MemDbError: ${call}:`);
  return Object.assign(named, { call, stack }, key !== undefined && { key });
}

interface CallSubject {
  readonly key?: Key;
  readonly store?: Store;
}

type Method<Handle> = (this: Handle, ...args: unknown[]) => Promise<unknown>;
type AsyncMethodOf<Handle> = {
  [Name in keyof Handle]: Handle[Name] extends (...args: never) => Promise<unknown> ? Name : never;
}[keyof Handle] &
  string;

/** Makes these methods of a class go through `runCall`. Their key is that of the handle, or else their first argument. */
export function nameCalls<Handle>(
  prototype: Handle,
  prefix: string,
  names: readonly AsyncMethodOf<Handle>[],
  subjectOf?: (handle: Handle) => CallSubject,
): void {
  for (const name of names) {
    const [method, call] = [prototype[name] as Method<Handle>, prefix + name];
    const value: Method<Handle> = function (...args) {
      const [first] = args;
      const subject = subjectOf?.(this);
      const key = subject?.key ?? (typeof first === 'string' || isBytes(first) ? first : undefined);
      return runCall(call, key, subject?.store, () => method.apply(this, args));
    };
    Object.defineProperty(prototype, name, { value, writable: true, configurable: true });
  }
}
