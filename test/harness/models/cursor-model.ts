import type { Model, OnStep } from './explore.js';
import { Steps } from './steps.js';

/**
 * Models the replication stream from a coordinator to a peer (docs/design/replication.md#streams). The coordinator
 * appends three records and sends them in any order, since catch-up and new writes overtake each other. The link may be
 * cut, and either node may crash before it has synced; the coordinator then reuses the lost LSNs.
 */
export interface CursorRules {
  /** The cursor is the end of the acknowledged prefix, or the highest acknowledged LSN. */
  readonly cursor: 'prefix' | 'maximum';
  /** A peer acknowledges only synced records. */
  readonly isAckDurable: boolean;
  /** The cursor is stored in the log, after the records that it covers, or elsewhere, where it may outlive them. */
  readonly kept: 'in-log' | 'aside';
  /** After a cut, the stream resends all records above the cursor, or sends only those never sent. */
  readonly resumed: 'from-cursor' | 'from-sent';
}

export const CURSOR_RULES: CursorRules = {
  cursor: 'prefix',
  isAckDurable: true,
  kept: 'in-log',
  resumed: 'from-cursor',
};

const RECORDS: readonly number[] = [0, 1, 2];
const LENGTH = 0;
const SYNCED = 1;
/** Per record: 0 the peer lacks it, 1 has it in memory, 2 on its disk. */
const HELD = 2;
const SENT = 5;
const IN_FLIGHT = 8;
const ACKNOWLEDGED = 11;
const CURSOR = 14;
const KEPT = 15;
const SIZES: readonly number[] = [4, 4, 3, 3, 3, 2, 2, 2, 2, 2, 2, 2, 2, 2, 4, 4];

const IN_MEMORY = 1;
const ON_DISK = 2;

export interface CursorModel extends Model {
  /** The peer has everything, and the coordinator knows it. */
  isSettled(state: number): boolean;
}

export function cursorModel(rules: CursorRules): CursorModel {
  const model = new StreamCursorModel(rules);
  return {
    first: [model.first()],
    broken: (state) => model.broken(state),
    next: (state, step) => model.next(state, step),
    isSettled: (state) => model.isSettled(state),
  };
}

class StreamCursorModel {
  readonly #rules: CursorRules;
  readonly #steps: Steps = new Steps(SIZES);

  constructor(rules: CursorRules) {
    this.#rules = rules;
  }

  first(): number {
    return this.#steps.name(new Array(SIZES.length).fill(0));
  }

  broken(state: number): string | undefined {
    this.#steps.at(state);
    const { fields } = this.#steps;
    for (let record = 0; record < fields[CURSOR]; record++) {
      if (fields[HELD + record] !== ON_DISK)
        return `the cursor is behind LSN ${record + 1}, which the peer may never get`;
    }
    return undefined;
  }

  isSettled(state: number): boolean {
    this.#steps.at(state);
    return this.#steps.fields[CURSOR] === RECORDS.length;
  }

  next(state: number, step: OnStep): void {
    this.#steps.at(state, step);
    this.#append();
    for (const record of RECORDS) this.#send(record);
    this.#peer();
    this.#keep();
    this.#crash();
  }

  #append(): void {
    const steps = this.#steps;
    const { fields } = steps;
    if (fields[LENGTH] < RECORDS.length) steps.set(LENGTH, fields[LENGTH] + 1).take('a record is appended');
    if (fields[SYNCED] < fields[LENGTH]) steps.set(SYNCED, fields[LENGTH]).take('the coordinator syncs');
  }

  #send(record: number): void {
    const steps = this.#steps;
    const { fields } = steps;
    if (record >= fields[LENGTH]) return;
    if (fields[SENT + record] === 0) {
      steps
        .set(SENT + record, 1)
        .set(IN_FLIGHT + record, 1)
        .take('LSN % is sent', record + 1);
      return;
    }
    if (fields[IN_FLIGHT + record] === 1) {
      const held = Math.max(fields[HELD + record], IN_MEMORY);
      steps
        .set(IN_FLIGHT + record, 0)
        .set(HELD + record, held)
        .take('LSN % arrives', record + 1);
      return;
    }
    const least = this.#rules.isAckDurable ? ON_DISK : IN_MEMORY;
    if (fields[HELD + record] < least || fields[ACKNOWLEDGED + record] === 1) return;
    steps
      .set(ACKNOWLEDGED + record, 1)
      .set(CURSOR, this.#cursorWith(record))
      .take('LSN % is acknowledged', record + 1);
  }

  #cursorWith(record: number): number {
    const { fields } = this.#steps;
    if (this.#rules.cursor === 'maximum') return Math.max(fields[CURSOR], record + 1);
    let cursor = fields[CURSOR];
    while (cursor < RECORDS.length && (cursor === record || fields[ACKNOWLEDGED + cursor] === 1)) cursor++;
    return cursor;
  }

  #peer(): void {
    const steps = this.#steps;
    const { fields } = steps;
    const volatile = RECORDS.filter((record) => fields[HELD + record] === IN_MEMORY);
    if (volatile.length > 0) {
      for (const record of volatile) steps.set(HELD + record, ON_DISK);
      steps.take('the peer syncs');
    }
    this.#cut().take('the link is cut');
    for (const record of volatile) steps.set(HELD + record, 0);
    this.#cut().take('the peer crashes');
  }

  /** Cuts the link. Records and acknowledgements in flight are lost. */
  #cut(): Steps {
    const steps = this.#steps;
    const { fields } = steps;
    for (const record of RECORDS) {
      steps.set(IN_FLIGHT + record, 0);
      if (this.#rules.resumed === 'from-sent') continue;
      steps.set(SENT + record, 0);
      if (record >= fields[CURSOR]) steps.set(ACKNOWLEDGED + record, 0);
    }
    return steps;
  }

  #keep(): void {
    const steps = this.#steps;
    const { fields } = steps;
    if (fields[KEPT] === fields[CURSOR]) return;
    // The cursor's record follows those that it covers, so they are durable once it is.
    if (this.#rules.kept === 'in-log') steps.set(SYNCED, fields[LENGTH]);
    steps.set(KEPT, fields[CURSOR]).take('the cursor is kept');
  }

  #crash(): void {
    const steps = this.#steps;
    const { fields } = steps;
    const kept = fields[KEPT];
    for (const record of RECORDS) {
      steps.set(IN_FLIGHT + record, 0);
      // With `from-sent`, the sent position survives the crash too.
      if (this.#rules.resumed === 'from-cursor' || record >= fields[SYNCED]) steps.set(SENT + record, 0);
      steps.set(ACKNOWLEDGED + record, record < kept ? 1 : 0);
      // Another record will have this LSN.
      if (record >= fields[SYNCED]) steps.set(HELD + record, 0);
    }
    steps.set(LENGTH, fields[SYNCED]).set(CURSOR, kept).take('the coordinator crashes');
  }
}
