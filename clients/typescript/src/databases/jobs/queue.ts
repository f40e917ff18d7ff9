import { JOB_LIMITS, JobCommand, MemDbError, TTL_MS_MAX } from '@memdb/protocol';
import { checkOptions } from '../../calls/call-options.js';
import type { Calls } from '../../calls/calls.js';
import { checkExpiryMs, integerOptionInRange, millisecondsInRange } from '../../calls/settings.js';
import type { Duration, Instant, OperationOptions } from '../../options.js';
import { badArgument, shownArgument } from '../../request/failures.js';
import { byteLength } from '../../request/text.js';
import { epochMsOf } from '../../request/time.js';
import { JsonCodec, type StandardSchema } from '../json-codec.js';
import type { Words } from '../root-key.js';

/** They are not stored. The workers that take or fail a job apply theirs. */
export interface QueueOptions {
  /** A job is kept as failed after so many attempts. Default 25, which takes about half a day. */
  readonly attempts?: number | undefined;
  /** The pause after the first failed attempt. It doubles with each, up to an hour, and half of it is random. Default 1,000. */
  readonly backoffMs?: number | Duration | undefined;
  /** The most jobs of one space that run at once, in all workers together. Default: no limit. */
  readonly perSpace?: number | undefined;
}

/** A number stands for its digits. */
export type JobKey = string | number | bigint;

export interface EnqueueOptions {
  /** The job is due so long after its commit, by the nodes' clock. Default: at once. */
  readonly delayMs?: number | Duration | undefined;
  /** The job is due at this time. */
  readonly at?: Date | Instant | undefined;
  /** The jobs of a space that have the same key in a queue run one at a time, in the order of their commits. */
  readonly key?: JobKey | undefined;
  /** If jobs with that key are waiting: `append` behind them (the default), `replace` them, or `skip` this one. A running job is not waiting. */
  readonly ifWaiting?: 'append' | 'replace' | 'skip' | undefined;
}

/** The description of a queue; make one with `queue`. It holds no jobs, and serves every space. */
export interface Queue<Output = unknown, Input = Output> {
  readonly name: string;
  readonly attempts: number;
  readonly backoffMs: number;
  /** Infinite without a limit. */
  readonly perSpace: number;
  /** @internal */
  readonly codec: JsonCodec<unknown, unknown>;
  /** Only for the compiler. */
  readonly types?: { readonly output: Output; readonly input: Input };
}

const ATTEMPTS_MAX = 1_000_000;
const HOUR_MS = 3_600_000;

/**
 * Describes a queue, whose jobs have data of this schema. It contacts no node (`docs/reference/jobs.md`).
 *
 * @example const hooks = queue('hooks', Hook, { attempts: 10, perSpace: 4 });
 */
export function queue<Output = unknown, Input = Output>(
  name: string,
  schema?: StandardSchema<Input, Output>,
  options: QueueOptions = {},
): Queue<Output, Input> {
  if (typeof name !== 'string' || name === '' || !name.isWellFormed())
    throw badArgument(`a queue has a name, as in queue('mails', Mail), not ${shownArgument(name)}.`);
  checkBytes('The name of the queue', name, JOB_LIMITS.queueNameBytes);
  checkOptions('queue', options);
  const { attempts, backoffMs, perSpace, timeoutMs, signal }: QueueOptions & OperationOptions = options;
  if (timeoutMs !== undefined || signal !== undefined)
    throw badArgument('a queue takes neither timeoutMs nor signal; pass them to db.work.');
  const [noLimit, most] = [Number.POSITIVE_INFINITY, Number.MAX_SAFE_INTEGER];
  return Object.freeze({
    name,
    codec: new JsonCodec<unknown, unknown>(schema),
    attempts: integerOptionInRange('attempts', attempts === noLimit ? ATTEMPTS_MAX : attempts, 25, 1, ATTEMPTS_MAX),
    backoffMs: millisecondsInRange('backoffMs', backoffMs, 1000, 0, HOUR_MS),
    perSpace: perSpace === noLimit ? noLimit : integerOptionInRange('perSpace', perSpace, noLimit, 1, most),
  });
}

/** The name with the client's `keyPrefix`. Throws MemDbError for what is no queue. */
export function storedQueueName(given: Queue, { prefix }: Calls): string {
  if (typeof given?.name !== 'string' || given.codec === undefined)
    throw badArgument("a queue is what queue('mails', Mail) has returned, and no name.");
  const name = prefix.text + given.name;
  if (prefix.text !== '') checkBytes('The name of the queue, with the keyPrefix,', name, JOB_LIMITS.queueNameBytes);
  return name;
}

/** The words of an enqueue behind the job's data. Throws MemDbError. */
export function enqueueTermsOf(options: EnqueueOptions | undefined): Words {
  checkOptions('enqueue', options);
  const { delayMs, at, key, ifWaiting = 'append' } = options ?? {};
  if (!['append', 'replace', 'skip'].includes(ifWaiting))
    throw badArgument(`ifWaiting is 'append', 'replace' or 'skip', not ${shownArgument(ifWaiting)}.`);
  if (ifWaiting !== 'append' && key === undefined)
    throw badArgument(`ifWaiting: '${ifWaiting}' is about the jobs with the same key, so it needs a key.`);
  return [...dueWords(delayMs, at), key === undefined ? '' : jobKeyOf(key), ifWaiting];
}

/** Throws MemDbError if the data is too long. */
export function enqueueCommand(storedName: string, data: string, terms: Words): Words {
  checkBytes('The data of the job', data, JOB_LIMITS.dataBytes, ' Store it under a key, and give the job that key.');
  return [JobCommand.enqueue, storedName, data, ...terms];
}

/** Throws MemDbError. */
export function jobKeyOf(key: JobKey): string {
  const isText = typeof key === 'string' && key !== '' && key.isWellFormed();
  if (!isText && typeof key !== 'bigint' && !Number.isSafeInteger(key))
    throw badArgument(`the key of a job is text or an integer, not ${shownArgument(key)}.`);
  checkBytes('The key of the job', `${key}`, JOB_LIMITS.keyBytes);
  return `${key}`;
}

/** A delay that was computed may be a fraction, or have passed. */
function dueWords(delayMs: EnqueueOptions['delayMs'], at: EnqueueOptions['at']): Words {
  if (at === undefined) {
    const whole = typeof delayMs === 'number' ? Math.max(0, Math.ceil(delayMs)) : delayMs;
    return ['px', `${millisecondsInRange('delayMs', whole, 0, 0, TTL_MS_MAX)}`];
  }
  if (delayMs !== undefined) throw badArgument('a job is due after delayMs, or at a time: give one of them.');
  const atMs = epochMsOf(at);
  if (Number.isNaN(atMs)) throw badArgument(`at must be a valid Date or a Temporal.Instant, not ${shownArgument(at)}.`);
  return ['pxat', `${checkExpiryMs(Math.max(0, atMs))}`];
}

function checkBytes(subject: string, text: string, most: number, advice = ''): void {
  if (3 * text.length > most && byteLength(text) > most)
    throw new MemDbError('value-too-large', `${subject} has ${byteLength(text)} bytes, and may have ${most}.${advice}`);
}
