import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { byteText, textBytes } from './bytes.js';

/** Jobs in spaces (PROTOCOL.md, "Jobs"). Names have one character for each byte. */

export const JobCommand = {
  enqueue: 'memdb.enqueue',
  cancel: 'memdb.cancel',
  take: 'memdb.take',
  taken: 'memdb.taken',
  renew: 'memdb.renew',
  done: 'memdb.done',
  finish: 'memdb.finish',
  fail: 'memdb.fail',
  release: 'memdb.release',
  receipt: 'memdb.receipt',
  keep: 'memdb.keep',
  queues: 'memdb.queues',
  list: 'memdb.jobs',
  retry: 'memdb.retry',
  resume: 'memdb.resume',
  discard: 'memdb.discard',
  load: 'memdb.load',
} as const;

export const JOB_ID_BYTES = 16;

export const JOB_LIMITS = {
  /** Of a job's data, and of the result of `once`. */
  dataBytes: 262_144,
  /** With the client's `keyPrefix`. */
  queueNameBytes: 200,
  keyBytes: 256,
  /** A longer error is cut. */
  errorBytes: 2048,
  queuesOfSpace: 32,
  /** Those that have jobs at one node. */
  queuesOfApplication: 1000,
  /** Of one take, and of one page of a listing. */
  jobsAtOnce: 1000,
  leaseMs: 86_400_000,
} as const;

/** A space takes a job's first receipt until this long after the job was first due. It is no option, since receipts then go. */
export const ONCE_MS: number = 7 * 86_400_000;

export const JOB_STATES = ['waiting', 'running', 'failed', 'held'] as const;
export type JobState = (typeof JOB_STATES)[number];
export type JobCounts = Readonly<Record<JobState, number>>;

/** So many jobs are probably due in this space. */
export interface JobOffer {
  readonly space: string;
  readonly jobs: number;
}

/** A worker's long poll for the spaces that have jobs due. */
export interface JobsPoll {
  readonly queue: string;
  /** The worker uses only the spaces that begin with it. */
  readonly prefix: string;
  /** A random number of the worker. A poll ends its earlier one at that node. */
  readonly worker: number;
  readonly most: number;
  readonly waitMs: number;
  /** Earlier offers for which the worker had no room. */
  readonly returned: readonly JobOffer[];
}

export interface JobOffers {
  readonly offers: readonly JobOffer[];
  /** Whether the node has further spaces that are due. */
  readonly hasMore: boolean;
}

/** What one node says about a queue, in the partitions that it reports for. It travels as JSON. */
export interface QueueReport extends JobCounts {
  readonly queue: string;
  /** The job that has been due longest, among a sample of the spaces. */
  readonly oldest?: { readonly space: string; readonly seconds: number };
}

/** Asks about the queues that begin with `prefix`. */
export interface QueuesRequest {
  readonly prefix: string;
  /** Unless it is empty, the request is for this queue, and for its spaces after `after` that have failed or held jobs. */
  readonly queue: string;
  readonly after: string;
}

export interface QueuesReply {
  readonly queues: readonly QueueReport[];
  /** In the order of their names. There may be more after `JOB_LIMITS.jobsAtOnce` of them. */
  readonly spaces: readonly string[];
}

const writeName = (body: BodyWriter, name: string): BodyWriter => body.u16(name.length).bytes(textBytes(name));
const readName = (body: BodyReader, field: string): string => byteText(body.brief(body.u16(field), field));

function finishWithOffers(body: BodyWriter, offers: readonly JobOffer[]): Uint8Array {
  for (const { space, jobs } of offers) writeName(body, space).u16(jobs);
  return body.finish();
}

function readOffers(body: BodyReader): JobOffer[] {
  const offers: JobOffer[] = [];
  while (body.at < body.end) offers.push({ space: readName(body, 'space'), jobs: body.u16('jobs') });
  return offers;
}

export function encodeJobsPoll({ queue, prefix, worker, most, waitMs, returned }: JobsPoll): Uint8Array {
  const body = new BodyWriter().u32(worker).u32(waitMs).u16(most);
  return finishWithOffers(writeName(writeName(body, queue), prefix), returned);
}

/** Throws ProtocolError. */
export function decodeJobsPoll(bytes: Uint8Array, view: DataView, start: number, end: number): JobsPoll {
  const body = new BodyReader('jobOffers', bytes, view, start, end);
  const [worker, waitMs, most] = [body.u32('worker'), body.u32('time to wait'), body.u16('number of jobs')];
  const [queue, prefix] = [readName(body, 'queue'), readName(body, 'prefix')];
  if (queue.length > JOB_LIMITS.queueNameBytes) body.fail(`a queue's name of ${queue.length} bytes`);
  return { queue, prefix, worker, most, waitMs, returned: readOffers(body) };
}

export function encodeJobOffers({ offers, hasMore }: JobOffers): Uint8Array {
  return finishWithOffers(new BodyWriter().flag(hasMore), offers);
}

/** Throws ProtocolError. */
export function decodeJobOffers(bytes: Uint8Array, view: DataView, start: number, end: number): JobOffers {
  const body = new BodyReader('reply to jobOffers', bytes, view, start, end);
  return { hasMore: body.flag('more'), offers: readOffers(body) };
}

export function encodeQueuesRequest({ prefix, queue, after }: QueuesRequest): Uint8Array {
  return [prefix, queue, after].reduce(writeName, new BodyWriter()).finish();
}

/** Throws ProtocolError. */
export function decodeQueuesRequest(bytes: Uint8Array, view: DataView, start: number, end: number): QueuesRequest {
  const body = new BodyReader('jobQueues', bytes, view, start, end);
  const request = { prefix: readName(body, 'prefix'), queue: readName(body, 'queue'), after: readName(body, 'space') };
  body.finish();
  return request;
}
