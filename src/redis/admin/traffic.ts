import { PARTITIONED_DATABASES } from '../../model/database-prefix.js';
import type { DatabaseRange } from '../../model/database-range.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import { oomErrorsOf } from '../../requests/refusal-counters.js';
import type { Fields } from '../commands/core/command-context.js';
import { findCommand } from '../commands/table.js';

/** What a request counts as that names no command of MemDB. */
export const UNKNOWN_COMMAND = 'unknown';
/** The label of the commands beyond `SERIES_MAX`, and of the errors that a script has made up. */
const OTHER = 'other';
/** So many series of a process name a command. INFO has no such limit. */
export const SERIES_MAX = 2000;

const ERROR_KINDS: ReadonlySet<string> = new Set(
  `BUSYGROUP BUSYKEY CLUSTERDOWN CROSSSLOT ERR EXECABORT INDOUBT INVALIDOBJ LOADING NOAUTH NOGROUP NOPERM NOPROTO NOREPLICAS NOSCRIPT
  NOTBUSY OOM TRYAGAIN UNBLOCKED WRONGPASS WRONGTYPE`.split(/\s+/),
);

/** The requests for one command in one database. */
export interface CommandTraffic {
  readonly name: string;
  readonly database: number;
  /** A blocking command waits on purpose, so its time does not count. */
  readonly isTimed: boolean;
  readonly metric: Counter;
  readonly errors: Map<string, { count: number; readonly metric: Counter }>;
  received: number;
  /** Of those received, how many were refused before they could run, and how many got an error, refused or not. */
  refused: number;
  failed: number;
  ms: number;
}

export interface DatabaseTraffic {
  readonly database: number;
  readonly commands: Map<string, CommandTraffic>;
  readonly receivedBytes: Counter;
  readonly sentBytes: Counter;
  /** What the two counters showed when the database got its present application. */
  earlier: { readonly receivedBytes: number; readonly sentBytes: number };
}

/** Counts what the Redis connections of a node send and get, by their selected database, for the metrics and for INFO. */
export class Traffic {
  readonly #telemetry: Telemetry;
  readonly #databases: Map<number, DatabaseTraffic> = new Map();
  readonly #crossSlots: Counter;
  #series = 0;

  constructor(telemetry: Telemetry) {
    this.#telemetry = telemetry;
    // Prometheus sees no increase in the first value of a series, so an alert needs one that exists from the start.
    this.#crossSlots = telemetry.counter(
      'redis_crossslot_errors_total',
      'CROSSSLOT errors that Redis clients got. Their programs need an application.',
    );
    this.#errorsMetric(0, UNKNOWN_COMMAND, 'ERR');
    this.#commandsMetric(0, UNKNOWN_COMMAND);
    for (let database = 0; database <= PARTITIONED_DATABASES; database++) oomErrorsOf(telemetry, database);
    this.of(0);
  }

  of(database: number): DatabaseTraffic {
    let traffic = this.#databases.get(database);
    if (traffic === undefined) {
      const bytes = (name: string, help: string): Counter => this.#telemetry.counter(name, help, { database });
      traffic = {
        database,
        commands: new Map(),
        receivedBytes: bytes('redis_received_bytes_total', 'Bytes from Redis clients, without TCP and TLS overhead.'),
        sentBytes: bytes('redis_sent_bytes_total', 'Bytes to Redis clients, without TCP and TLS overhead.'),
        earlier: { receivedBytes: 0, sentBytes: 0 },
      };
      this.#databases.set(database, traffic);
      oomErrorsOf(this.#telemetry, database);
    }
    return traffic;
  }

  /** `name` is that of a row of the command table, or `UNKNOWN_COMMAND`. */
  addCommand({ database, commands }: DatabaseTraffic, name: string): CommandTraffic {
    const isTimed = findCommand(name)?.flags.includes('blocking') !== true;
    const metric = this.#commandsMetric(database, this.#takeLabel(name));
    const command = { name, database, isTimed, metric, errors: new Map(), received: 0, refused: 0, failed: 0, ms: 0 };
    commands.set(name, command);
    return command;
  }

  /** `code` is the first word of the error. */
  countError({ name, database, errors }: CommandTraffic, code: string): void {
    const kind = ERROR_KINDS.has(code) ? code : OTHER;
    let error = errors.get(kind);
    if (error === undefined) {
      error = { count: 0, metric: this.#errorsMetric(database, this.#takeLabel(name), kind) };
      errors.set(kind, error);
    }
    error.count++;
    error.metric.value++;
    if (kind === 'CROSSSLOT') this.#crossSlots.value++;
    if (kind === 'OOM') oomErrorsOf(this.#telemetry, database).value++;
  }

  /** INFO counts from zero for these databases, which a new application has got. The metrics go on. */
  restart(range: DatabaseRange): void {
    for (const one of this.#databasesOf(range))
      one.earlier = { receivedBytes: one.receivedBytes.value, sentBytes: one.sentBytes.value };
    for (const command of this.#commandsOf(range)) {
      Object.assign(command, { received: 0, refused: 0, failed: 0, ms: 0 });
      for (const error of command.errors.values()) error.count = 0;
    }
  }

  /** The fields of INFO stats. */
  statsOf(range: DatabaseRange): Fields {
    const [databases, commands] = [this.#databasesOf(range), this.#commandsOf(range)];
    return {
      total_commands_processed: sumOf(commands, ({ received, refused }) => received - refused),
      total_net_input_bytes: sumOf(databases, (one) => one.receivedBytes.value - one.earlier.receivedBytes),
      total_net_output_bytes: sumOf(databases, (one) => one.sentBytes.value - one.earlier.sentBytes),
      total_error_replies: sumOf(commands, ({ errors }) => sumOf([...errors.values()], ({ count }) => count)),
    };
  }

  /** INFO commandstats. As in Redis, a refused command is no call. */
  commandStatsOf(range: DatabaseRange): Fields {
    const byName = new Map<string, CommandTraffic[]>();
    for (const one of this.#commandsOf(range)) byName.set(one.name, [...(byName.get(one.name) ?? []), one]);
    byName.delete(UNKNOWN_COMMAND);
    const lines = [...byName].map(([name, all]) => {
      const refused = sumOf(all, (one) => one.refused);
      const calls = sumOf(all, ({ received }) => received) - refused;
      const usec = Math.round(1000 * sumOf(all, ({ ms }) => ms));
      const failed = sumOf(all, (one) => one.failed) - refused;
      const times = `usec=${usec},usec_per_call=${(usec / (calls || 1)).toFixed(2)}`;
      return [`cmdstat_${name}`, `calls=${calls},${times},rejected_calls=${refused},failed_calls=${failed}`];
    });
    return Object.fromEntries(lines);
  }

  /** INFO errorstats. */
  errorStatsOf(range: DatabaseRange): Fields {
    const counts = new Map<string, number>();
    for (const { errors } of this.#commandsOf(range))
      for (const [kind, { count }] of errors) if (count > 0) counts.set(kind, (counts.get(kind) ?? 0) + count);
    return Object.fromEntries([...counts].map(([kind, count]) => [`errorstat_${kind}`, `count=${count}`]));
  }

  #databasesOf(range: DatabaseRange): DatabaseTraffic[] {
    return [...this.#databases.values()].filter(({ database }) => range.has(database));
  }

  #commandsOf(range: DatabaseRange): CommandTraffic[] {
    return this.#databasesOf(range).flatMap(({ commands }) =>
      [...commands.values()].filter(({ received }) => received > 0),
    );
  }

  #takeLabel(command: string): string {
    return this.#series++ < SERIES_MAX ? command : OTHER;
  }

  #commandsMetric(database: number, command: string): Counter {
    return this.#telemetry.counter('redis_commands_total', 'Commands of Redis clients.', { database, command });
  }

  #errorsMetric(database: number, command: string, error: string): Counter {
    const help = 'Errors that Redis clients got, by their first word.';
    return this.#telemetry.counter('redis_errors_total', help, { database, command, error });
  }
}

function sumOf<Item>(items: readonly Item[], amountOf: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + amountOf(item), 0);
}
