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
 * Runs a call of the program: publishes it if anybody subscribes, and names it in the error that `begin` throws. Its one request names
 * any later error, by its `CallContext`. Hot path.
 */
export function beginCall<Result>(
  call: string,
  key: Key | undefined,
  store: Store | undefined,
  begin: () => Promise<Result>,
): Promise<Result> {
  if (isTraced()) {
    const run = () => beginCall(call, key, store, begin);
    const [database, space] = typeof store === 'number' ? [store, undefined] : [undefined, store];
    const traced = { call, key, database, space };
    return CHANNEL.tracePromise(() => withBeginning(true, run), traced) as unknown as Promise<Result>;
  }
  try {
    return begin();
  } catch (error) {
    return failCall(error, call, key);
  }
}

/** Like `beginCall`, but names every error, which costs a second promise. */
export function runCall<Result>(
  call: string,
  key: Key | undefined,
  store: Store | undefined,
  begin: () => Promise<Result>,
): Promise<Result> {
  return beginCall(call, key, store, () => begin().then(undefined, (error) => failCall(error, call, key)));
}

export function failCall(error: unknown, call: string, key: Key | undefined): Promise<never> {
  return Promise.reject(error instanceof MemDbError ? withCall(error, call, key) : error);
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
