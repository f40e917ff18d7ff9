import type { ClockErrors } from '../../checks/check-expiry.js';
import { type CollectionEvent, CollectionHistory } from '../../checks/collection-history.js';
import { sortedPairs, WRONG_TYPE } from '../../checks/collection-model.js';
import type { Actor, WorkloadContext } from '../../run/workload.js';
import { ExpiringKeys } from '../atomic/expiring-keys.js';
import { FollowedStreams } from '../atomic/followed-streams.js';
import { LongStrings } from '../atomic/long-strings.js';
import { MovedJobs } from '../atomic/moved-jobs.js';
import { Transfers } from '../atomic/transfers.js';
import { SomeSpaces } from '../client/library-spaces.js';
import { BlockedPops } from './blocked-pops.js';
import { CollectionActor } from './collection-actor.js';
import { CommandDrawer, isRead, READ_ALL, shapeOf } from './draw-commands.js';
import type { Incidents } from './incidents.js';
import { Messages } from './messages.js';
import { Renames } from './renames.js';
import { RivalRenames } from './rival-renames.js';
import { AttemptsRoute, LibraryRoute, RedisRoute } from './routes.js';

export interface CollectionMix {
  /** Programs that send commands to collections. */
  readonly clients: number;
  /** Some of them use the Redis endpoint, and there are blocking pops, renames, messages and spaces. */
  readonly hasRedis: boolean;
  /** The incidents happen in atomic databases instead: transfers, moved jobs, streams, expiring keys and long strings. Spaces stay. */
  readonly isAtomic?: boolean;
  /** The only incidents. */
  readonly only?: new (
    context: WorkloadContext,
  ) => Incidents;
  /** The share of DEL, SET and PEXPIRE among the commands. */
  readonly endShare: number;
}

const STEP_MS = 20;
/** Time for each of the final steps in a healthy cluster. */
const FINAL_MS = 20_000;

/** The clients of collections and messages, and their checks. */
export class CollectionLoad {
  readonly actors: readonly Actor[];
  readonly #context: WorkloadContext;
  readonly #history: CollectionHistory;
  readonly #reader: CollectionActor;
  readonly #incidents: readonly Incidents[];
  #restored = 0;

  constructor(context: WorkloadContext, { clients, hasRedis, isAtomic, only, endShare }: CollectionMix) {
    const { world } = context;
    this.#context = context;
    this.#history = new CollectionHistory(world);
    const drawer = new CommandDrawer(world.random.fork('collections'), endShare);
    const routes = [LibraryRoute, AttemptsRoute, ...(hasRedis ? [RedisRoute, RedisRoute] : [])];
    const programs = Array.from({ length: clients }, (_, index) => {
      const Route = routes[index % routes.length];
      return new CollectionActor(context, this.#history, drawer, new Route(context, `${Route.name}-${index}`));
    });
    this.#reader = programs[0];
    const kinds = isAtomic
      ? [Transfers, MovedJobs, FollowedStreams, ExpiringKeys, LongStrings, SomeSpaces]
      : [BlockedPops, Renames, RivalRenames, Messages, SomeSpaces];
    this.#incidents = hasRedis ? (only ? [only] : kinds).map((Kind) => new Kind(context)) : [];
    this.actors = [...programs, ...this.#incidents];
  }

  get keys(): string[] {
    return [...this.#history.keys, ...this.#incidents.flatMap(({ keys }) => keys)];
  }

  /** Counts what the load is for. */
  get activity(): Record<string, number> {
    return Object.assign({ collections_restored: this.#restored }, ...this.#incidents.map(({ activity }) => activity));
  }

  /** Checks the ends of the incidents. Call once, when the cluster is at rest. */
  async judgeIncidents(): Promise<void> {
    const { world } = this.#context;
    await world.settle(
      Promise.all(this.#incidents.map((one) => one.judge())),
      world.nowMs + Math.max(FINAL_MS, ...this.#incidents.map(({ judgeMs }) => judgeMs)),
    );
  }

  /** Reads all of every collection, as the last operation of its history. */
  async readAll(): Promise<void> {
    const { world, broken } = this.#context;
    for (const key of this.#history.keys) {
      const endMs = world.nowMs + FINAL_MS;
      let read: CollectionEvent | undefined;
      while (!Array.isArray(read?.outcome) && world.nowMs < endMs) {
        read = this.#reader.readAll(key) ?? read;
        await world.play(world.nowMs + STEP_MS);
      }
      if (!Array.isArray(read?.outcome)) broken.add('it cannot be read at the end', key);
    }
  }

  /**
   * Checks the collections of a backup that began at `begunMs` and has just ended. A backup may hold a proposal that is
   * never decided. So it counts as a read only for a key that was not being written; others must have no foreign words.
   */
  judgeBackup(contents: ReadonlyMap<string, readonly string[]>, strings: ReadonlySet<string>, begunMs: number): void {
    const history = this.#history;
    for (const key of history.keys) {
      const content = contents.get(key) ?? [];
      const writes = history.eventsOf(key).filter(({ commands }) => !isRead(commands));
      const words = new Set(writes.flatMap(({ commands }) => commands.flat()));
      const foreign = content.find((word) => !words.has(word));
      if (foreign !== undefined) this.#context.broken.add(`a backup has ${foreign}, which nobody wrote there`, key);
      if (words.has('PEXPIRE') || writes.some(({ answered }) => answered >= begunMs)) continue;
      const shape = shapeOf(key);
      const reply = strings.has(key) ? WRONG_TYPE : shape === 'zset' ? sortedPairs(content, true) : content;
      history.addRead(key, READ_ALL[shape], 'a backup', begunMs, reply);
      if (content.length > 0) this.#restored++;
    }
  }

  check(clocks: ClockErrors): void {
    this.#history.check(clocks, this.#context.broken);
  }
}
