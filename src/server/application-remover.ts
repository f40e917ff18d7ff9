import {
  BodyReader,
  BodyWriter,
  Consistency,
  type Message,
  Namespace,
  Removal,
  viewOf,
  type WireApplication,
  type WireRequest,
  type WireTopology,
} from '@memdb/protocol';
import { withoutShrinking } from '@memdb/protocol/internal';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import { returnedRangeOf } from '../model/database-range.js';
import type { LamportClock } from '../model/lamport-clock.js';
import { type Notices, REMOVALS_TOPIC } from '../model/notices.js';
import { type RootKey, rootKeyOf } from '../model/root-keys.js';
import { deletedOrExpiredAtMs } from '../model/serial-record.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import type { StoredName } from '../storage/index/application-bytes.js';
import type { ApplicationTally } from '../storage/index/application-tally.js';
import type { Store } from '../storage/store.js';
import { LocalClient } from './local-client.js';
import type { Operations } from './operations.js';

export interface ApplicationRemoverOptions {
  readonly self: number;
  readonly topology: WireTopology;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly operations: Operations;
  readonly notices: Notices;
  readonly timers: Timers;
  readonly turn: Turn;
  readonly isBusyWith: (hash: number) => boolean;
  readonly lamport: Pick<LamportClock, 'current'>;
  /** Called in each epoch in which an application is being removed. */
  readonly onRemoving: () => void;
  readonly submit: (request: WireRequest) => void;
}

const DELETIONS_AT_ONCE = 256;
const PAUSE_MS = 250;
/** The pause after a search that has found no value, for each slot of the index that it has read. */
const PAUSE_MS_PER_SLOT = 0.002;
/** In this time the revoked connections are closed, and a deletion that has failed comes to its end. */
const SETTLING_MS = 2500;

/**
 * Does this node's part in each stage by which an application is removed or gives databases back, and asks for the next stage when
 * all nodes have done theirs (docs/design/applications.md#removal).
 */
export class ApplicationRemover {
  /** The applications under removal of which the last search has found no value. */
  emptied: readonly string[] = [];
  readonly #options: ApplicationRemoverOptions;
  readonly #session = { closed: false, saturation: undefined };
  readonly #client: LocalClient;
  /** By the first database of an application: the nodes that have finished its stage in this epoch. */
  readonly #finished: Map<number, Set<number>> = new Map();
  #topology: WireTopology;
  #steps: Generator<number, void> | undefined;
  #timer: Timer | undefined;
  #deletions = 0;
  #settledMs = 0;

  constructor(options: ApplicationRemoverOptions) {
    this.#options = options;
    this.#client = new LocalClient(options.operations, this.#session, () => options.lamport.current);
    this.#topology = options.topology;
    this.onEpoch(options.topology);
  }

  onEpoch(topology: WireTopology): void {
    const { notices, turn } = this.#options;
    this.#topology = topology;
    this.#finished.clear();
    this.#settledMs = turn.nowMs + SETTLING_MS;
    this.emptied = [];
    if (this.#removed.length > 0) this.#options.onRemoving();
    this.#steps = this.#removed.length + this.#shrinking.length === 0 ? undefined : this.#run();
    if (this.#steps === undefined) notices.unlisten(REMOVALS_TOPIC, this);
    else notices.listen(REMOVALS_TOPIC, this);
    this.#goOnIn(0);
  }

  stop(): void {
    this.#session.closed = true;
    this.#goOnIn(0);
  }

  onMessage(_topic: string, { payload }: Message): void {
    const { epoch, nodes, applications } = this.#topology;
    const body = new BodyReader('removal', payload, viewOf(payload), 0, payload.length);
    if (body.u32('epoch') !== epoch || applications === undefined) return;
    const [member, first] = [body.u16('member'), body.u8('first database')];
    const finished = (this.#finished.get(first) ?? new Set<number>()).add(member);
    this.#finished.set(first, finished);
    const held = applications.all.find((one) => one.first === first);
    if (held === undefined || !nodes.every(({ number }) => finished.has(number))) return;
    const next = inNextStage(held);
    this.#options.submit({ kind: 'application', revision: applications.revision, name: held.name, next });
  }

  /** The reports are repeated. */
  onGap(): void {}

  get #removed(): ApplicationTally[] {
    return this.#options.store.applications.tallies.filter(({ application }) => application.removal !== Removal.none);
  }

  get #shrinking(): WireApplication[] {
    return this.#topology.applications?.all.filter(({ shrinking }) => shrinking !== undefined) ?? [];
  }

  #goOnIn(ms: number): void {
    const { timers } = this.#options;
    if (this.#timer !== undefined) timers.stop(this.#timer);
    this.#timer = undefined;
    if (this.#steps === undefined || this.#session.closed || this.#deletions !== 0) return;
    this.#timer = timers.start(ms, () => {
      this.#timer = undefined;
      this.#goOnIn(this.#steps?.next().value ?? 0);
    });
  }

  /** Yields how long to pause. It goes on only when no deletion is under way. */
  *#run(): Generator<number, void> {
    const { store, turn } = this.#options;
    for (;;) {
      for (const application of this.#shrinking)
        if (this.#hasShrunk(application)) this.#reportFinished(application.first);
      if (this.#removed.length === 0) yield PAUSE_MS;
      while (!store.applications.isCounted) yield PAUSE_MS;
      for (const tally of this.#removed) {
        const { name, first, removal } = tally.application;
        const { values, slots } = removal === Removal.empty ? { values: 0, slots: 0 } : yield* this.#deleteAll(tally);
        this.emptied = this.emptied.filter((other) => other !== name).concat(values === 0 ? name : []);
        if (turn.nowMs >= this.#settledMs && (removal === Removal.empty || tally.total === 0))
          this.#reportFinished(first);
        yield PAUSE_MS + (values === 0 ? Math.ceil(slots * PAUSE_MS_PER_SLOT) : 0);
      }
    }
  }

  #reportFinished(first: number): void {
    const { self, notices } = this.#options;
    notices.notify(REMOVALS_TOPIC, new BodyWriter().u32(this.#topology.epoch).u16(self).u8(first).finish());
  }

  /** Whether this node has finished the stage in which an application gives databases back. */
  #hasShrunk(application: WireApplication): boolean {
    const { turn, isBusyWith } = this.#options;
    const roots = returnedRangeOf(application).databases.map((one) => rootKeyOf(one, this.#topology.hashSeed));
    if (roots.some(({ hash }) => isBusyWith(hash))) return false;
    if (application.shrinking?.stage === 'closing') return turn.nowMs >= this.#settledMs;
    const used = roots.filter((root) => this.#holdsValue(root));
    for (const root of used) this.#reopenIfUsed(application, root);
    return used.length === 0;
  }

  #holdsValue({ key, hash }: RootKey): boolean {
    const { store } = this.#options;
    const { found } = store;
    return (
      store.lookup(hash, viewOf(key), 0, key.length) && deletedOrExpiredAtMs(found.kind, found.view, found.offset) !== 0
    );
  }

  /** The value of this replica may be outdated or undecided, so a majority is asked. After a failure the next pass asks again. */
  #reopenIfUsed(application: WireApplication, { key }: RootKey): void {
    const revision = this.#topology.applications?.revision ?? 0;
    const request = {
      kind: 'application',
      revision,
      name: application.name,
      next: withoutShrinking(application),
    } as const;
    this.#client.contains(key, Consistency.serial, {
      resolve: (hasKeys) => hasKeys && this.#options.submit(request),
      reject: () => {},
    });
  }

  /** Each replica begins with the partitions in which it is first, so that few keys are deleted twice. */
  *#deleteAll(tally: ApplicationTally): Generator<number, { values: number; slots: number }> {
    const { self, sets, store, turn } = this.#options;
    const placeIn = (partition: number): number => sets.choreOrder(partition).indexOf(self);
    const held = [...tally.byPartition.keys()].filter((one) => tally.byPartition[one] !== 0 && placeIn(one) !== -1);
    let [values, slots] = [0, 0];
    for (const partition of held.sort((one, other) => placeIn(one) - placeIn(other))) {
      const names = store.applications.namesIn(tally, partition, turn.wallMs);
      values += names.length;
      slots += store.applications.slotsOf(partition);
      do {
        for (const name of names.splice(-DELETIONS_AT_ONCE)) this.#delete(name);
        yield 0;
      } while (names.length !== 0);
    }
    return { values, slots };
  }

  #delete({ namespace, name }: StoredName): void {
    const end = (pauseMs: number): void => {
      this.#deletions--;
      this.#goOnIn(pauseMs);
    };
    this.#deletions++;
    this.#client[namespace === Namespace.key ? 'delete' : 'deleteCounter'](name, {
      resolve: () => end(0),
      reject: () => {
        this.#settledMs = this.#options.turn.nowMs + SETTLING_MS;
        end(PAUSE_MS);
      },
    });
  }
}

function inNextStage(held: WireApplication): WireApplication | undefined {
  const { shrinking, removal } = held;
  if (shrinking?.stage === 'closing') return { ...held, shrinking: { ...shrinking, stage: 'checking' } };
  if (shrinking !== undefined) return { ...withoutShrinking(held), count: shrinking.count };
  return removal === Removal.empty ? undefined : { ...held, removal: removal + 1 };
}
