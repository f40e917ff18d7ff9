import { byteTextOfKey } from '../byte-text.js';
import type { JobList } from '../documents.js';

export type Job = JobList['jobs'][number];

/** Some stopped jobs of a queue, as the options of a request. */
export type Choice = {
  readonly application: string | undefined;
  readonly queue: string;
  /** Undefined for all. */
  readonly space: string | undefined;
};

export type StoppedState = 'failed' | 'held';

/** As byte text. */
export function spaceOf({ space, spaceBase64 }: Pick<Job, 'space' | 'spaceBase64'>): string {
  return byteTextOfKey({ key: space, keyBase64: spaceBase64 });
}
