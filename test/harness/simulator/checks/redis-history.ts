import type { Node } from '../../../../src/node/node.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromises } from './broken-promise.js';
import { type ClockErrors, ROUNDING_MS } from './check-expiry.js';
import { withoutDatabase } from './hashed-key.js';
import { checkLinearizable, firstUnexplained, type Operation } from './linearizability.js';
import { ABORTED, OK, PEEK, type RedisInput, redisModel } from './redis-model.js';

/** A command or transaction on one key, as its client saw it. Times are virtual milliseconds. */
export interface RedisEvent {
  readonly key: string;
  readonly input: RedisInput;
  /** Identifies the connection. */
  readonly connection: object;
  readonly begun: number;
  answered: number;
  /** Undefined while it is in flight, and if its outcome is unknown. */
  output: string | undefined;
  /** It had no effect, or only read and got no answer. */
  isVoid: boolean;
}

/** `own` keys have one client, `shared` keys and locks have all. */
export type KeyUse = 'own' | 'shared' | 'lock';

const PREFIX = 'redis:';
/** A key is replaced after so many operations, or so many of unknown outcome, since each of those doubles the search. */
const OPERATIONS_MAX: Readonly<Record<KeyUse, number>> = { own: 14, shared: 50, lock: 150 };
const UNKNOWN_MAX = 2;
/** Lines of a failed history that are shown before and after the operation that cannot be explained. */
const LINES_AROUND = 12;
/** Errors after which a command had no effect (docs/reference/redis.md#errors). */
const NOT_APPLIED = /^-(NOREPLICAS|CLUSTERDOWN|TRYAGAIN|LOADING|OOM) /;

export function isRedisKey(key: string): boolean {
  return withoutDatabase(key).startsWith(PREFIX);
}

/**
 * Records the commands and replies of the Redis clients. The history of each key must be one that a single Redis could
 * give: linearizable, with the commands of each connection in their order, and no value expired early.
 */
export class RedisHistory {
  readonly #world: Pick<SimWorld, 'nowMs'>;
  readonly #events: Map<string, RedisEvent[]> = new Map();
  /** By slot: the key in use. */
  readonly #current: Map<string, string> = new Map();
  /** Makes the times of events at one virtual instant differ. */
  #lastMs = 0;

  constructor(world: Pick<SimWorld, 'nowMs'>) {
    this.#world = world;
  }

  get keys(): string[] {
    return [...this.#events.keys()];
  }

  /** The keys of several clients. */
  get sharedKeys(): string[] {
    return this.keys.filter((key) => !key.startsWith(`${PREFIX}own`));
  }

  /** Counts what the load is for: watched transactions that ran, and locks that were taken again without an unlock. */
  get activity(): Record<string, number> {
    const all = [...this.#events.values()];
    const ran = ({ input, output }: RedisEvent): boolean =>
      input.kind === 'transaction' && input.watch !== undefined && output !== undefined && output !== ABORTED;
    const expired = (events: readonly RedisEvent[]): number => {
      const taken = events.filter((event) => ttlOf(event.input) !== 0 && event.output === OK).length;
      return Math.max(0, taken - 1 - events.filter(({ output }) => output === ':1\r\n').length);
    };
    return {
      redis_transactions: all.flat().filter(ran).length,
      redis_locks_expired: all.reduce((sum, events) => sum + expired(events), 0),
    };
  }

  /** The key that is in use under the name `slot`. */
  keyOf(use: KeyUse, slot: string): string {
    const known = this.#current.get(`${use} ${slot}`);
    const events = this.#events.get(known ?? '') ?? [];
    const unknown = events.filter((event) => isUnknown(event) && event.answered !== Number.POSITIVE_INFINITY);
    if (known !== undefined && events.length < OPERATIONS_MAX[use] && unknown.length < UNKNOWN_MAX) return known;
    const key = `${PREFIX}${use}-${this.#events.size}`;
    this.#events.set(key, []);
    this.#current.set(`${use} ${slot}`, key);
    return key;
  }

  /** Whether no other connection may have a plain write in flight. With two, one could be stamped, and seen, twice. */
  mayWritePlainly(key: string, connection: object): boolean {
    return !(this.#events.get(key) ?? []).some((event) => {
      return event.connection !== connection && isUnknown(event) && isPlainWrite(event.input);
    });
  }

  begin(key: string, input: RedisInput, connection: object): RedisEvent {
    const answered = Number.POSITIVE_INFINITY;
    const event = { key, input, connection, begun: this.#now(), answered, output: undefined, isVoid: false };
    this.#events.get(key)?.push(event);
    return event;
  }

  /** `reply` is undefined if the connection was lost. */
  end(event: RedisEvent, reply: string | undefined): 'done' | 'not-applied' | 'unknown' {
    event.answered = this.#now();
    const isRefused = reply !== undefined && NOT_APPLIED.test(reply);
    if (reply !== undefined && !isRefused && !reply.startsWith('-INDOUBT ')) {
      event.output = reply;
      return 'done';
    }
    event.isVoid = isRefused || isRead(event.input) || event.input.kind === 'watch';
    return event.isVoid ? 'not-applied' : 'unknown';
  }

  check(clocks: ClockErrors, broken: BrokenPromises): void {
    for (const [key, all] of this.#events) {
      const events = all.filter(({ isVoid }) => !isVoid);
      const operations = events.map((event, at) => operationOf(event, events.slice(0, at)));
      // A plain write of unknown outcome may be stamped again, and so be seen twice (docs/design/quorum.md#reads).
      const again = operations.filter((operation) => operation.output === undefined && isPlainWrite(operation.input));
      const expiries = events.flatMap((event) => expiryOf(event, clocks));
      const history = [...operations, ...again, ...expiries];
      const verdict = checkLinearizable(redisModel, history);
      if (verdict === 'linearizable') continue;
      const at = firstUnexplained(redisModel, history);
      const lines = linesOf(events).map((line, index) => `${index === at ? '>' : ' '} ${line}`);
      const shown = at < events.length ? lines.slice(Math.max(0, at - LINES_AROUND), at + LINES_AROUND) : lines;
      broken.add(`the history is ${verdict}:\n${shown.join('\n')}`, key);
    }
  }

  #now(): number {
    this.#lastMs = Math.max(this.#world.nowMs, this.#lastMs + 1e-6);
    return this.#lastMs;
  }
}

/** Hooks into a node, to note its evictions of serial keys. Each may remove the value that the node saw, and no other. */
export function noteEvictions({ replication, store }: Node, history: () => RedisHistory): void {
  const coordinator = replication?.serial.coordinator;
  if (coordinator === undefined || store === undefined) return;
  const add = coordinator.add.bind(coordinator);
  coordinator.add = (operation) => {
    const { task, target, namespace, hash, key } = operation;
    if (task === 'change' && target === undefined) {
      const { value } = store.serial.read(namespace, hash, key.view, key.start, key.length);
      history().begin(`${Buffer.from(key.copy())}`, { kind: 'evict', value: `${Buffer.from(value)}` }, {});
    }
    add(operation);
  };
}

type RedisOperation = Operation<RedisInput, string>;

/** Of the commands in flight on one connection, only two reads may change places (docs/reference/databases.md#pipelines). */
function operationOf(event: RedisEvent, earlier: readonly RedisEvent[]): RedisOperation {
  const { input, output, begun, connection } = event;
  const after = earlier.flatMap((other, at) => {
    const isOrdered = other.connection === connection && !(isRead(input) && isRead(other.input));
    return isOrdered && !isUnknown(other) && other.answered > begun ? [at] : [];
  });
  return { input, output, begun, answered: isUnknown(event) ? Number.POSITIVE_INFINITY : event.answered, after };
}

/** A value expires no sooner than its time to live after the command began, and no later than that after the reply. */
function expiryOf({ input, output, begun, answered }: RedisEvent, clocks: ClockErrors): RedisOperation[] {
  const ttlMs = ttlOf(input);
  if (input.kind !== 'command' || ttlMs === 0 || (output !== undefined && output !== OK)) return [];
  const latestMs = output === undefined ? Number.POSITIVE_INFINITY : answered + ttlMs + ROUNDING_MS + clocks.lateMs;
  return [
    {
      input: { kind: 'expire', lease: input.words[2] },
      output: latestMs === Number.POSITIVE_INFINITY ? undefined : OK,
      begun: begun + Math.max(0, ttlMs - ROUNDING_MS - clocks.soonMs),
      answered: latestMs,
    },
  ];
}

function ttlOf(input: RedisInput): number {
  return input.kind === 'command' && input.words.at(-2) === 'PX' ? Number(input.words.at(-1)) : 0;
}

function isUnknown({ output, isVoid }: RedisEvent): boolean {
  return output === undefined && !isVoid;
}

function isRead(input: RedisInput): boolean {
  return input.kind === 'command' && (/^(GET|EXISTS)$/.test(input.words[0]) || input.words[1] === PEEK);
}

function isPlainWrite(input: RedisInput): boolean {
  return (
    input.kind === 'command' && (input.words[0] === 'DEL' || (input.words[0] === 'SET' && input.words.length === 3))
  );
}

function linesOf(events: readonly RedisEvent[]): string[] {
  const connections = [...new Set(events.map(({ connection }) => connection))];
  return events.map(({ input, output, begun, answered, connection }) => {
    const what = input.kind === 'command' ? input.words.join(' ') : JSON.stringify(input);
    const when = `${begun.toFixed(2)}-${answered.toFixed(2)}`;
    return `${when} on ${connections.indexOf(connection)}: ${what} -> ${JSON.stringify(output)}`;
  });
}
