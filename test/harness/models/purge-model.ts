import type { Model, OnStep } from './explore.js';
import { Steps } from './steps.js';

/**
 * Models when a replica may purge a tombstone (docs/design/replication.md#purging-deletions). R0 R1 R2 replicate a
 * partition with two keys. All hold v@30 of the first, until its deletion d@44 arrives. The second is absent until R2
 * writes r, stamped @40 or @50, which is acknowledged once two replicas hold it. Any record may reach any other replica
 * at any time, before or after an anti-entropy exchange. A replica that has purged d answers for absent keys with its
 * purge watermark, 44.
 */
export interface PurgeRules {
  /** A replica raises its watermark only after its own anti-entropy exchanges, or may adopt another's. */
  readonly evidence: 'own' | 'adopted';
  /** How many other replicas it must have found equal before it purges. */
  readonly compared: 1 | 2;
  /** An exchange counts only if the replica already held the tombstone. */
  readonly isAfterHeld: boolean;
  /** An exchange counts only if the compared records are durable. */
  readonly isDurable: boolean;
  /** A current replica keeps its data when it finds that another has a higher watermark. */
  readonly isDataKept: boolean;
  /** A coordinator stamps above all that it holds. */
  readonly isStampAboveHeld: boolean;
}

export const PURGE_RULES: PurgeRules = {
  evidence: 'own',
  compared: 2,
  isAfterHeld: true,
  isDurable: true,
  isDataKept: true,
  isStampAboveHeld: true,
};

const REPLICAS: readonly number[] = [0, 1, 2];
const EARLY = 0;
const WATERMARK_COUNTER = 44;
const COUNTERS: readonly number[] = [40, 50];

/** A replica's possible states for the deleted key. */
const HOLDS_VALUE = 0;
const HOLDS_TOMBSTONE = 1;
const PURGED = 2;

/** These fields exist once per replica. */
const DELETED = 0;
const SYNCED = 3;
const HELD = 6;
/** The replica has held the deletion at some time, so its clock has reached that counter. */
const CLOCK = 9;
/** Whether a replica has found another equal; indexed by replica × 3 + other. */
const EQUAL = 12;
const BEGUN = 21;
const ACKNOWLEDGED = 22;
const DELETE_BEGUN = 23;
/** Whether r is stamped @40 or @50. */
const COUNTER = 24;
const SIZES: readonly number[] = [3, 3, 3, ...new Array(COUNTER - 2).fill(2)];

export function purgeModel(rules: PurgeRules): Model {
  const model = new PurgeModel(rules);
  return {
    first: COUNTERS.map((_, counter) => model.first(counter)),
    broken: (state) => model.broken(state),
    next: (state, step) => model.next(state, step),
  };
}

class PurgeModel {
  readonly #rules: PurgeRules;
  readonly #steps: Steps = new Steps(SIZES);

  constructor(rules: PurgeRules) {
    this.#rules = rules;
  }

  first(counter: number): number {
    const fields: number[] = new Array(SIZES.length).fill(0);
    fields[COUNTER] = counter;
    return this.#steps.name(fields);
  }

  broken(state: number): string | undefined {
    this.#steps.at(state);
    const { fields } = this.#steps;
    for (const left of REPLICAS) {
      for (const right of REPLICAS) {
        if (left >= right) continue;
        const isPurged = REPLICAS.some((replica) => fields[DELETED + replica] === PURGED);
        const showsValue = fields[DELETED + left] === HOLDS_VALUE && fields[DELETED + right] === HOLDS_VALUE;
        if (isPurged && showsValue) return `R${left} and R${right} show the value whose deletion was purged`;
        if (fields[ACKNOWLEDGED] === 1 && !this.#showsWrite(left, right)) {
          return `R${left} and R${right} miss the write that was acknowledged`;
        }
      }
    }
    return undefined;
  }

  next(state: number, step: OnStep): void {
    this.#steps.at(state, step);
    this.#write();
    this.#delete();
    this.#compare();
    this.#purge();
    this.#crash();
  }

  #showsWrite(left: number, right: number): boolean {
    const { fields } = this.#steps;
    const pair = [left, right];
    if (!pair.some((replica) => fields[HELD + replica] === 1)) return false;
    const isAbove = COUNTERS[fields[COUNTER]] > WATERMARK_COUNTER;
    return isAbove || !pair.some((replica) => fields[HELD + replica] === 0 && fields[DELETED + replica] === PURGED);
  }

  #write(): void {
    const steps = this.#steps;
    const { fields } = steps;
    if (fields[BEGUN] === 0) {
      const isBelow = fields[COUNTER] === EARLY && fields[CLOCK + 2] === 1;
      if (isBelow && this.#rules.isStampAboveHeld) return;
      steps
        .set(BEGUN, 1)
        .set(HELD + 2, 1)
        .take('R2 stores the write @%', COUNTERS[fields[COUNTER]]);
      return;
    }
    for (const replica of REPLICAS) {
      if (fields[HELD + replica] === 1 || !REPLICAS.some((other) => fields[HELD + other] === 1)) continue;
      const isRefused = fields[DELETED + replica] === PURGED && fields[COUNTER] === EARLY;
      if (!isRefused) steps.set(HELD + replica, 1).take('R% stores the write', replica);
    }
    const holders = REPLICAS.filter((replica) => fields[HELD + replica] === 1).length;
    if (fields[ACKNOWLEDGED] === 0 && holders >= 2) steps.set(ACKNOWLEDGED, 1).take('the write is acknowledged');
  }

  #delete(): void {
    const steps = this.#steps;
    const { fields } = steps;
    const isHeld = REPLICAS.some((replica) => fields[DELETED + replica] === HOLDS_TOMBSTONE);
    for (const replica of REPLICAS) {
      if (fields[DELETED + replica] === HOLDS_VALUE && (isHeld || fields[DELETE_BEGUN] === 0)) {
        steps
          .set(DELETE_BEGUN, 1)
          .set(DELETED + replica, HOLDS_TOMBSTONE)
          .set(CLOCK + replica, 1)
          .take('R% stores the deletion', replica);
      }
      if (fields[DELETED + replica] === HOLDS_TOMBSTONE && fields[SYNCED + replica] === 0) {
        steps.set(SYNCED + replica, 1).take('R% syncs it', replica);
      }
    }
  }

  #compare(): void {
    const steps = this.#steps;
    const { fields } = steps;
    const { isAfterHeld, isDurable } = this.#rules;
    for (const replica of REPLICAS) {
      if (isAfterHeld && fields[DELETED + replica] !== HOLDS_TOMBSTONE) continue;
      for (const other of REPLICAS) {
        if (other === replica || fields[EQUAL + replica * 3 + other] === 1 || !this.#areEqual(replica, other)) continue;
        if (isDurable && !(this.#isSynced(replica) && this.#isSynced(other))) continue;
        steps.set(EQUAL + replica * 3 + other, 1).take('R% compares equal with R%', replica, other);
      }
    }
  }

  /** Ignores tombstones below the higher of the two watermarks. */
  #areEqual(left: number, right: number): boolean {
    const { fields } = this.#steps;
    const hasValue = (replica: number): boolean => fields[DELETED + replica] === HOLDS_VALUE;
    return fields[HELD + left] === fields[HELD + right] && hasValue(left) === hasValue(right);
  }

  #isSynced(replica: number): boolean {
    return this.#steps.fields[DELETED + replica] !== HOLDS_TOMBSTONE || this.#steps.fields[SYNCED + replica] === 1;
  }

  #purge(): void {
    const steps = this.#steps;
    const { fields } = steps;
    const { evidence, compared, isDataKept } = this.#rules;
    const isPurged = REPLICAS.some((replica) => fields[DELETED + replica] === PURGED);
    for (const replica of REPLICAS) {
      const evidenced = REPLICAS.filter((other) => fields[EQUAL + replica * 3 + other] === 1).length;
      if (fields[DELETED + replica] === HOLDS_TOMBSTONE && this.#isSynced(replica)) {
        if (evidenced >= compared) this.#forget(replica).take('R% purges the deletion', replica);
        else if (evidence === 'adopted' && isPurged) this.#forget(replica).take('R% takes over a floor', replica);
      }
      if (!isDataKept && isPurged && fields[DELETED + replica] === HOLDS_TOMBSTONE) {
        this.#forget(replica)
          .set(HELD + replica, 0)
          .take('R% drops its copy', replica);
      }
    }
  }

  /** Purges the tombstone, and clears the replica's anti-entropy results, which no longer matter. */
  #forget(replica: number): Steps {
    const steps = this.#steps.set(DELETED + replica, PURGED).set(SYNCED + replica, 0);
    for (const other of REPLICAS) steps.set(EQUAL + replica * 3 + other, 0);
    return steps;
  }

  /** A crash loses the unsynced tombstone and the replica's anti-entropy results. */
  #crash(): void {
    const steps = this.#steps;
    const { fields } = steps;
    for (const replica of REPLICAS) {
      if (fields[DELETED + replica] !== HOLDS_TOMBSTONE || fields[SYNCED + replica] === 1) continue;
      steps.set(DELETED + replica, HOLDS_VALUE);
      for (const other of REPLICAS) steps.set(EQUAL + replica * 3 + other, 0);
      steps.take('R% crashes before its sync', replica);
    }
  }
}
