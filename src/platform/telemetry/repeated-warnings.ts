import type { LogFields, LogLevel } from '../../ports/telemetry.js';
import type { Timers } from '../../ports/timers.js';

const PERIOD_MS = 60_000;
/** How often the same warning is written before its repetitions are only counted. */
const SAME_LINES_MAX = 3;
/** How many different warnings of one event are written in a period. It also bounds the memory for the counts. */
const LINES_PER_EVENT_MAX = 600;
/** Stands for all warnings of an event beyond `LINES_PER_EVENT_MAX`. */
const FURTHER_WARNINGS = '';

type WriteLine = (level: LogLevel, event: string, fields: LogFields) => void;

interface Tally {
  /** How many more lines may be written in this period. */
  allowed: number;
  /** How many lines were left out in this period, and the last of them. */
  repeated: number;
  level: LogLevel;
  fields: LogFields;
}

/**
 * Keeps repeated warnings and errors from flooding the log. After the first few, the same warning is written once a
 * minute, and its field `repeated` says how many lines it stands for.
 */
export class RepeatedWarnings {
  readonly #timers: Pick<Timers, 'start'>;
  readonly #write: WriteLine;
  readonly #talliesByEvent: Map<string, Map<string, Tally>> = new Map();

  constructor(timers: Pick<Timers, 'start'>, write: WriteLine) {
    this.#timers = timers;
    this.#write = write;
  }

  log(level: LogLevel, event: string, fields: LogFields): void {
    if (this.#talliesByEvent.size === 0) this.#timers.start(PERIOD_MS, this.#endPeriod);
    const tallies = this.#talliesByEvent.getOrInsertComputed(event, () => new Map<string, Tally>());
    let subject = subjectOf(fields);
    if (!tallies.has(subject) && tallies.size >= LINES_PER_EVENT_MAX) subject = FURTHER_WARNINGS;
    const tally = tallies.getOrInsert(subject, {
      allowed: subject === FURTHER_WARNINGS ? 0 : SAME_LINES_MAX,
      repeated: 0,
      level,
      fields,
    });
    if (tally.allowed > 0) {
      tally.allowed--;
      this.#write(level, event, fields);
    } else Object.assign(tally, { repeated: tally.repeated + 1, level, fields });
  }

  /** Writes a line for each warning that has been left out since its last line. */
  writeCounts(): void {
    for (const [event, tallies] of this.#talliesByEvent) {
      for (const tally of tallies.values()) {
        if (tally.repeated > 0) this.#write(tally.level, event, { ...tally.fields, repeated: tally.repeated });
        tally.repeated = 0;
      }
    }
  }

  /** Forgets the warnings that have not been left out. The others go on being counted. */
  readonly #endPeriod = (): void => {
    for (const [event, tallies] of this.#talliesByEvent) {
      for (const [subject, { repeated }] of tallies) if (repeated === 0) tallies.delete(subject);
      if (tallies.size === 0) this.#talliesByEvent.delete(event);
    }
    this.writeCounts();
    if (this.#talliesByEvent.size > 0) this.#timers.start(PERIOD_MS, this.#endPeriod);
  };
}

/** What makes two warnings of an event the same: all fields but durations and the number and port of a connection. */
function subjectOf({ session: _session, remote, ...others }: LogFields): string {
  const host = typeof remote === 'string' ? remote.replace(/(?<=^[^:]*|\]):\d+$/, '') : remote;
  return JSON.stringify([host, Object.entries(others).filter(([name]) => !name.endsWith('Ms'))]);
}
