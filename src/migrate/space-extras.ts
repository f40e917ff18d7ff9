import type { JobState } from '@memdb/protocol';
import { textBytes } from '@memdb/protocol';
import type { Receipt } from '../collections/spaces/space-jobs.js';
import type { JobHead } from '../collections/spaces/space-queue.js';
import type { JsonObject } from '../terminal/json-value.js';
import { showValue } from '../terminal/value-text.js';
import { countWithNoun } from './omissions.js';

/** The **extras** of a space are what it stores beside its keys. Their text has one character for each byte. */

export interface JobExtra extends Pick<JobHead, 'id' | 'key' | 'attempts' | 'firstDueMs'> {
  readonly kind: 'job';
  /** As the cluster stores it, with the prefix of its application. */
  readonly queue: string;
  /** Set for a line of a file whose queue gets no prefix. */
  readonly isAbsolute?: true;
  readonly state: JobState;
  /** When it has failed, or else when it is due. */
  readonly timeMs: number;
  readonly data: string;
  /** Empty for none. */
  readonly error: string;
}

export interface ReceiptExtra extends Receipt {
  readonly kind: 'receipt';
}

export interface IndexExtra {
  readonly kind: 'index';
  readonly definition: string;
  /** What its entries took in the source; 0 if that is unknown. */
  readonly bytes: number;
}

export type Extra = JobExtra | ReceiptExtra | IndexExtra;

/** Tells an extra from the others of its space. It begins with the kind. */
export function idOfExtra(extra: Extra): string {
  return `${extra.kind} ${extra.kind === 'index' ? extra.definition : extra.id}`;
}

export const hexOfId = (id: string): string => Buffer.from(id, 'latin1').toString('hex');

export function describeExtra(extra: Extra): string {
  if (extra.kind === 'index') return `index ${Buffer.from(extra.definition, 'latin1').toString()}`;
  return `${extra.kind} ${hexOfId(extra.id)}${extra.kind === 'job' ? ` of ${showValue(textBytes(extra.queue))}` : ''}`;
}

/** The bytes that travel. */
export function bytesOfExtra(extra: Extra): number {
  if (extra.kind === 'index') return extra.definition.length;
  if (extra.kind === 'receipt') return extra.id.length + extra.result.length;
  return extra.id.length + extra.queue.length + extra.key.length + extra.data.length + extra.error.length;
}

/** The state in which a restore or an import stores a job. Any that has not failed may have run since it was copied. */
export function storedStateOf({ state }: JobExtra): 'failed' | 'held' {
  return state === 'failed' ? state : 'held';
}

const COUNTS = { job: 'jobs', receipt: 'receipts', index: 'indexes' } as const;

export interface Contents {
  readonly keys?: number | undefined;
  readonly jobs?: number | undefined;
  readonly receipts?: number | undefined;
  readonly indexes?: number | undefined;
}

/** Such as "3 keys, 1 job and 2 indexes". It names only what there is, and otherwise `none`. */
export function contentsText(contents: Contents, none = '', adjective = ''): string {
  const texts = Object.entries({ key: 'keys', ...COUNTS } as const).flatMap(([one, many]) => {
    const count = contents[many];
    return count ? countWithNoun(count, adjective + one, adjective + many) : [];
  });
  return [texts.slice(0, -1).join(', '), texts.at(-1)].filter(Boolean).join(' and ') || none;
}

export class ExtraCounts {
  jobs = 0;
  receipts = 0;
  indexes = 0;
  /** Those of the `jobs` that are held once they are stored. It is not known of a job that was counted by its id. */
  held = 0;
  /** Those that a merge has stored as failed instead. */
  setAside = 0;

  static of(extras: Iterable<Extra>): ExtraCounts {
    const counts = new ExtraCounts();
    for (const extra of extras) {
      counts[COUNTS[extra.kind]]++;
      if (extra.kind === 'job' && storedStateOf(extra) === 'held') counts.held++;
    }
    return counts;
  }

  static ofIds(ids: Iterable<string>): ExtraCounts {
    const counts = new ExtraCounts();
    for (const id of ids) counts[COUNTS[id.slice(0, id.indexOf(' ')) as Extra['kind']]]++;
    return counts;
  }

  add({
    jobs = 0,
    receipts = 0,
    indexes = 0,
    held = 0,
    setAside = 0,
  }: Contents & { readonly held?: number; readonly setAside?: number }): this {
    this.jobs += jobs;
    this.receipts += receipts;
    this.indexes += indexes;
    this.held += held;
    this.setAside += setAside;
    return this;
  }

  get total(): number {
    return this.jobs + this.receipts + this.indexes;
  }

  /** A clause of a summary, unless there is none. */
  clauses(predicate: string): string[] {
    return this.total === 0 ? [] : [`${contentsText(this)} ${predicate}`];
  }

  /** The members of a JSON result, such as `jobsRemoved`, unless there is none. */
  document(suffix = ''): JsonObject {
    return this.total === 0 ? {} : Object.fromEntries(Object.values(COUNTS).map((name) => [name + suffix, this[name]]));
  }
}

/** What a restore or an import says after it has stored jobs. */
export function heldJobsNote(
  { held, setAside }: ExtraCounts,
  source: string,
  application: string | undefined,
): string[] {
  const command = (verb: string): string =>
    `\`memdb jobs ${verb}${application === undefined ? '' : ` --app ${application}`}\``;
  const jobsAre = (count: number): string => `memdb: ${countWithNoun(count, 'job')} ${count === 1 ? 'is' : 'are'}`;
  const they = (count: number): string => (count === 1 ? 'it' : 'they');
  return [
    held > 0 &&
      `${jobsAre(held)} held until ${command('resume')}, since ${they(held)} may have run after the ${source}`,
    setAside > 0 &&
      `${jobsAre(setAside)} stored as failed, since ${they(setAside)} had probably finished and would write twice: see ${command('failed')}`,
  ].filter((note) => note !== false);
}
