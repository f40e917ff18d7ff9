import { DATABASES, databaseAt, isAtomicDatabase } from '../../model/database-prefix.js';
import { countAnsweredCommands, isFrame } from '../../model/transaction-frames.js';
import type { SerialOperation } from '../operation.js';

/** Each second with a command adds one to a database's heat, and each without takes one. It is busy from this heat until it has none. */
const [BUSY_HEAT, HEAT_MAX] = [3, 20];
/** A rate is the mean of so many ticks. */
const RATE_TICKS = 3;

/** Counts the commands that this node answers as the proposer of each atomic database, and says which databases are busy. */
export class DatabaseUse {
  readonly #commands: Float64Array = new Float64Array(DATABASES);
  readonly #heat: Uint8Array = new Uint8Array(DATABASES);
  /** The tick since which a database is busy; 0 if it is not. */
  readonly #busySince: Uint32Array = new Uint32Array(DATABASES);
  /** The counts at the last ticks, oldest first. */
  readonly #samples: { readonly atMs: number; readonly commands: Float64Array }[] = [];
  #ticks = 0;

  /** Hot path. */
  onAnswered({ task, key, change, result }: SerialOperation): void {
    if (task !== 'execute' && task !== 'query') return;
    const database = databaseAt(key.view, key.start, key.length);
    if (!isAtomicDatabase(database)) return;
    this.#commands[database] += result.hasValue ? countAnsweredCommands(result.value, isFrame(change.value)) : 1;
  }

  /** Call once a second. Other nodes say that they propose for the busy databases `elsewhere`. */
  tick(nowMs: number, elsewhere: ReadonlySet<number>): void {
    this.#ticks++;
    for (let database = 0; database < DATABASES; database++) {
      const before = this.#heat[database];
      const heat = this.#hasNewCommands(database) ? Math.min(HEAT_MAX, before + 1) : Math.max(0, before - 1);
      // A database is still busy when it comes here, and for long enough that its commands can follow.
      this.#heat[database] = elsewhere.has(database) ? Math.max(BUSY_HEAT, heat) : heat;
      if (this.#heat[database] === 0) this.#busySince[database] = 0;
      else if (this.#heat[database] >= BUSY_HEAT) this.#busySince[database] ||= this.#ticks;
    }
    if (this.#samples.push({ atMs: nowMs, commands: this.#commands.slice() }) > RATE_TICKS + 1) this.#samples.shift();
  }

  #hasNewCommands(database: number): boolean {
    return this.#commands[database] !== (this.#samples.at(-1)?.commands[database] ?? 0);
  }

  /** Higher for a database that has become busy later; 0 for one that is not busy. */
  busySince(database: number): number {
    return this.#busySince[database];
  }

  /** Whether it has had a command lately, busy or not. */
  isUsed(database: number): boolean {
    return this.#heat[database] !== 0 || this.#hasNewCommands(database);
  }

  commandsPerSecond(database: number): number {
    if (this.#samples.length < 2) return 0;
    const [first, last] = [this.#samples[0], this.#samples[this.#samples.length - 1]];
    return (1000 * (last.commands[database] - first.commands[database])) / (last.atMs - first.atMs);
  }
}
