import { APPLICATION_MUTANTS } from './mutants-applications.js';
import { ATOMIC_MUTANTS } from './mutants-atomic.js';
import { BUCKET_MUTANTS } from './mutants-buckets.js';
import { CHANGE_MUTANTS } from './mutants-changes.js';
import { CHECKOUT_MUTANTS } from './mutants-checkouts.js';
import { CLIENT_MUTANTS } from './mutants-client.js';
import { COLLECTION_MUTANTS } from './mutants-collections.js';
import { COPY_MUTANTS } from './mutants-copies.js';
import { COUNTER_MUTANTS } from './mutants-counters.js';
import { CUSTODY_MUTANTS } from './mutants-custody.js';
import { DATABASE_MUTANTS } from './mutants-databases.js';
import { DEFAULT_MUTANTS } from './mutants-defaults.js';
import { ENCRYPTION_MUTANTS } from './mutants-encryption.js';
import { EPOCH_MUTANTS } from './mutants-epochs.js';
import { EVENT_MUTANTS } from './mutants-events.js';
import { FOLLOW_MUTANTS } from './mutants-follow.js';
import { FULL_DISK_MUTANTS } from './mutants-full-disks.js';
import { GOSSIP_MUTANTS } from './mutants-gossip.js';
import { GROUP_MUTANTS } from './mutants-groups.js';
import { INDEX_MUTANTS } from './mutants-indexes.js';
import { INSPECTION_MUTANTS } from './mutants-inspection.js';
import { JOB_MUTANTS } from './mutants-jobs.js';
import { JOIN_MUTANTS } from './mutants-joins.js';
import { JOURNAL_MUTANTS } from './mutants-journals.js';
import { LOCK_MUTANTS } from './mutants-locks.js';
import { MEMBERSHIP_MUTANTS } from './mutants-membership.js';
import { MESSAGE_MUTANTS } from './mutants-messages.js';
import { MOVE_MUTANTS } from './mutants-moves.js';
import { OBSOLETE_REQUEST_MUTANTS } from './mutants-obsolete-requests.js';
import { ONCE_MUTANTS } from './mutants-once.js';
import { OPENING_MUTANTS } from './mutants-openings.js';
import { PROMOTION_MUTANTS } from './mutants-promotions.js';
import { PURGE_MUTANTS } from './mutants-purges.js';
import { RANGE_MUTANTS } from './mutants-ranges.js';
import { READ_MUTANTS } from './mutants-reads.js';
import { REDIS_MUTANTS } from './mutants-redis.js';
import { REPEAT_MUTANTS } from './mutants-repeats.js';
import { RIGHTS_MUTANTS } from './mutants-rights.js';
import { SENTINEL_MUTANTS } from './mutants-sentinel.js';
import { SERIAL_MUTANTS } from './mutants-serial.js';
import { SERVER_MUTANTS } from './mutants-servers.js';
import { SILENCE_MUTANTS } from './mutants-silences.js';
import { SPACE_MUTANTS } from './mutants-spaces.js';
import { STAGED_MUTANTS } from './mutants-staged.js';
import { STORAGE_MUTANTS } from './mutants-storage.js';
import { TURN_MUTANTS } from './mutants-turns.js';
import { UPKEEP_MUTANTS } from './mutants-upkeep.js';
import { WATCH_MUTANTS } from './mutants-watch.js';
import { WORST_DAY_MUTANTS } from './mutants-worst-day.js';
import { WRITE_MUTANTS } from './mutants-writes.js';
import { ZONE_MUTANTS } from './mutants-zones.js';

/** A text replacement in the compiled code. */
export interface Edit {
  /** The compiled module, from the root of the repository. */
  readonly file: string;
  /** Must occur exactly once; whitespace matches any whitespace. */
  readonly find: string;
  readonly replace: string;
}

/** One planted bug. */
export interface Mutant extends Edit {
  readonly name: string;
  /** What it gets wrong, in a sentence. */
  readonly why: string;
  /** Further edits, for a rule that is enforced in more than one place. */
  readonly also?: readonly Edit[];
  /** The load that catches it soonest. Default: drawn from the seed. */
  readonly workload?: string;
  /** For a schedule that seeds hardly ever give: the test file that stages it, and hunts in place of the simulator. */
  readonly test?: string;
  /** Whether the nodes must encrypt their logs. */
  readonly encryption?: true;
}

/** All planted bugs. One that is not caught within 500 seeds shows a gap in the simulator. */
export const MUTANTS: readonly Mutant[] = [
  ...WRITE_MUTANTS,
  ...READ_MUTANTS,
  ...STORAGE_MUTANTS,
  ...ENCRYPTION_MUTANTS,
  ...UPKEEP_MUTANTS,
  ...CUSTODY_MUTANTS,
  ...CLIENT_MUTANTS,
  ...LOCK_MUTANTS,
  ...REPEAT_MUTANTS,
  ...CHECKOUT_MUTANTS,
  ...COPY_MUTANTS,
  ...GOSSIP_MUTANTS,
  ...SILENCE_MUTANTS,
  ...COUNTER_MUTANTS,
  ...MOVE_MUTANTS,
  ...EPOCH_MUTANTS,
  ...MEMBERSHIP_MUTANTS,
  ...SERIAL_MUTANTS,
  ...ONCE_MUTANTS,
  ...OPENING_MUTANTS,
  ...PURGE_MUTANTS,
  ...OBSOLETE_REQUEST_MUTANTS,
  ...JOIN_MUTANTS,
  ...SERVER_MUTANTS,
  ...WATCH_MUTANTS,
  ...INSPECTION_MUTANTS,
  ...REDIS_MUTANTS,
  ...SENTINEL_MUTANTS,
  ...COLLECTION_MUTANTS,
  ...TURN_MUTANTS,
  ...MESSAGE_MUTANTS,
  ...FULL_DISK_MUTANTS,
  ...ATOMIC_MUTANTS,
  ...GROUP_MUTANTS,
  ...EVENT_MUTANTS,
  ...JOURNAL_MUTANTS,
  ...BUCKET_MUTANTS,
  ...RIGHTS_MUTANTS,
  ...APPLICATION_MUTANTS,
  ...ZONE_MUTANTS,
  ...FOLLOW_MUTANTS,
  ...WORST_DAY_MUTANTS,
  ...DATABASE_MUTANTS,
  ...PROMOTION_MUTANTS,
  ...RANGE_MUTANTS,
  ...SPACE_MUTANTS,
  ...CHANGE_MUTANTS,
  ...INDEX_MUTANTS,
  ...JOB_MUTANTS,
  ...STAGED_MUTANTS,
  ...DEFAULT_MUTANTS,
];

export function mutantOf(name: string): Mutant {
  const mutant = MUTANTS.find((candidate) => candidate.name === name);
  if (mutant === undefined) throw new Error(`there is no mutant ${name}`);
  return mutant;
}
