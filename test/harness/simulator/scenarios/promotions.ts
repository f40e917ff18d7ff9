import type { Client } from '@memdb/client';
import { Namespace, partitionOfHash, survivorsOf, viewOf, type WireRequest, type WireTopology } from '@memdb/protocol';
import { registerRemoveCommand } from '../../../../src/cli/commands/departures.js';
import { registerPromote } from '../../../../src/cli/commands/promote.js';
import { nodeOf, preferenceListsOf } from '../../../../src/cluster/epochs/epoch-roles.js';
import { lossOf } from '../../../../src/cluster/reconfiguration/promotion.js';
import { nameHash } from '../../../../src/model/record.js';
import { readinessProblem } from '../../../../src/node/readiness.js';
import { TEST_KEYS } from '../../support/test-keys.js';
import { PromotedLoad } from '../actors/client/promoted-load.js';
import { PromotedNeighbours } from '../actors/client/promoted-neighbours.js';
import { runCommand } from '../actors/command-line.js';
import { libraryClient } from '../actors/connections.js';
import { STILL_MS } from '../checks/answer-watch.js';
import { FaultPlan } from '../faults/fault-plan.js';
import { injectFaults } from '../faults/inject-faults.js';
import { drawEncryption } from '../faults/key-changes.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SimZones } from '../world/sim-zones.js';
import { ClientRun } from './client-run.js';

/** Members, replicas, and how many members are lost. `standby` loses all but the zone c. */
const SHAPES = [
  [3, 3, 'standby'],
  [6, 3, 'standby'],
  [5, 3, 2],
  [5, 3, 3],
  [3, 3, 2],
  [4, 3, 2],
  [5, 5, 3],
  [7, 3, 3],
  [2, 2, 1],
] as const;
const ADMIN = { key: TEST_KEYS.admin, role: 'admin' } as const;
const EARLY_KEYS = Array.from({ length: 60 }, (_, at) => `early${at}`);
const WAIT_MS_MAX = 90_000;

/**
 * A cluster is cut in two at a random moment, amid faults and often amid a reconfiguration. The old side dies or lives on. An
 * operator runs `memdb promote` or `memdb remove --accept-loss` on the other, the old side returns, also with
 * empty disks, and new nodes join. An application and the backups of both sides go through all that.
 */
export function simulatePromotions(options: SimulateOptions): Promise<RunReport> {
  return new Run(options).play(options, 'promotions', 1);
}

class Run extends ClientRun {
  readonly #shape: (typeof SHAPES)[number];
  readonly #cluster: SimCluster;
  readonly #load: PromotedLoad;
  readonly #operator = this.world.createPorts('operator', true);
  readonly #neighbours: PromotedNeighbours;
  /** Whether the old side loses its disks. The cluster then has one founder, which could form another by itself. */
  readonly #isEmptied: boolean = this.random.chance(0.3);
  /** Whether the rebuild is paused as it begins, so that it takes as long as with much data. */
  #isSlow: boolean = this.random.chance(0.4);
  #preview = '';
  /** The machines that no fault may start. */
  readonly #off: Set<string>;
  #oldSide: string[] = [];
  #hasOldSideReturned = false;
  #faultsEndMs = 0;
  /** The epoch in which a survivor was last asked for the promotion. */
  #base: WireTopology | undefined;

  constructor({ seed, encryption }: SimulateOptions) {
    super(seed, 'promotions');
    this.#shape = SHAPES[seed % SHAPES.length];
    const [members, replicationFactor, lost] = this.#shape;
    if (lost === 'standby') this.world.network.divideInto(new SimZones([1, 70, 70]));
    this.#cluster = new SimCluster(this.world, {
      nodes: members + 3,
      initialMembers: this.#isEmptied ? 1 : members,
      bootstrapWaitMs: 3000,
      hasOneOrder: true,
      encryption: drawEncryption(this.world, encryption),
      replicationFactor,
      awaits: true,
      hasUsualFuel: true,
      isRetired: (name) => this.#off.has(name) || this.#cluster.departed.has(name),
      isExpectedEnd: FaultPlan.isExpectedEnd,
      isExpectedRefusal: FaultPlan.isExpectedRefusal,
      onLine: (name, line) => {
        this.noteLine(name, line);
        if (line.event === 'epoch') this.#checkReplica(name);
        if (line.event === 'epoch') this.#checkJoiner(name);
        if (line.event === 'epoch' && this.#isSlow && this.#cluster.node(name).topology?.promotion !== undefined)
          this.world.at(this.world.nowMs, () => this.#submit('pause'));
        if (line.event === 'promotion-requested') this.#base = this.#cluster.node(name).topology;
      },
    });
    this.#cluster.hasSlowThreads = false;
    this.#off = new Set(this.#cluster.names.slice(members));
    this.#load = new PromotedLoad(this.#cluster, (text) => this.fail(text));
    this.#neighbours = new PromotedNeighbours(this.#cluster, this.#operator, (text) => this.fail(text));
  }

  protected async prepare(): Promise<void> {
    const cluster = this.#cluster;
    const isWhole = (): boolean => cluster.members.length === this.#shape[0] && cluster.topology?.pending === undefined;
    cluster.start();
    this.world.runUntil(isWhole, WAIT_MS_MAX);
    cluster.awaitReady(cluster.names.slice(0, this.#shape[0]));
    this.world.chains++;
  }

  protected async incident(): Promise<void> {
    const { random, world } = this;
    const [cluster, load] = [this.#cluster, this.#load];
    const oldDb = load.start('old-program', true);
    load.start('program-of-both', false);
    const db = load.start('new-program', false);
    await this.settle(
      db.setMany(
        EARLY_KEYS.map((key) => [key, 'v']),
        { consistency: 'all' },
      ),
    );
    await this.settle(this.#neighbours.prepare(db));
    this.#injectFaults(random.pick([0, 4000, 12_000, 20_000]));
    await this.pass(random.between(500, 3000));
    if (random.chance(0.6)) await this.#reconfigure();
    this.#cut();
    if (random.chance(0.6)) world.at(world.nowMs + 2000, () => this.#removeSurvivorsAtOldSide());
    for (const name of this.#oldSide) load.writeThrough(name);
    await this.pass(random.pick([0, random.between(0, 5000)]));
    if (!(await this.#promote())) return;
    const base = this.#base as WireTopology;
    const members = (): string[] => survivorsOf(cluster.topology as WireTopology).map(({ host }) => host);
    await this.#await('all survivors are promoted', () =>
      members().every((name) => cluster.node(name).topology?.promotion !== undefined),
    );
    if (this.#isSlow) await this.#linger(db, oldDb);
    // A founder that faults cut off from all survivors cannot know of them.
    const returnMs = Math.max(
      world.nowMs + random.pick([0, 300, 5000]),
      this.#isEmptied ? this.#faultsEndMs + 1000 : 0,
    );
    world.at(returnMs, () => this.#returnOldSide());
    await this.#await('the partitions are rebuilt', () => cluster.topology?.nodes.length === members().length);
    // Until it has heard of the promotion, a program that reaches both sides may be served by the old one.
    await this.#await('the programs follow', () => load.haveFollowed);
    load.phase = 'promoted';
    const loss = lossOf(base, this.#lostIn(base));
    await this.settle(load.checkEarly(db, base, loss));
    await this.#await('the programs work again', () => load.hasResumed);
    await this.#await('the old side has ended', () =>
      this.#oldSide.every((name) => cluster.departed.has(name) || members().includes(name)),
    );
    const joiners = cluster.names.slice(-2);
    this.#start(joiners);
    await this.#await(
      'new nodes have joined',
      () => cluster.topology?.pending === undefined && joiners.every((name) => members().includes(name)),
    );
    await this.pass(Math.max(0, this.#faultsEndMs - world.nowMs) + 1000);
    await this.#await('all members are ready', () =>
      members().every((name) => world.isRunning(name) && readinessProblem(cluster.node(name)) === undefined),
    );
    await this.settle(load.stop());
    await this.settle(load.check(db, base, loss));
    // Emptied machines of the old side are members again, and may be all replicas of a key.
    this.#sever(this.#oldSide, ['operator'], false);
    await this.settle(this.#neighbours.check(db, base, loss, this.#preview));
    this.#checkNodes();
  }

  /** Lets `AnswerWatch` judge the calls during the rebuild. Then both sides take a backup. */
  async #linger(db: Client, oldDb: Client): Promise<void> {
    const cluster = this.#cluster;
    await this.pass(Math.max(0, this.#faultsEndMs - this.world.nowMs) + STILL_MS + 4000);
    if (cluster.topology?.pending !== undefined) this.begin('slow-rebuild');
    this.#isSlow = false;
    await this.#await('the rebuild has ended', () => {
      this.#submit('resume');
      return cluster.topology?.pending === undefined;
    });
    if (!(await this.settle(this.#neighbours.backUp(db)))) return;
    this.begin('backups-of-both-sides');
    await this.settle(this.#neighbours.backUp(oldDb));
  }

  #submit(kind: 'pause' | 'resume'): void {
    for (const name of this.#newSide)
      if (this.world.isRunning(name)) this.#cluster.node(name).reconfigurer?.submit({ kind }, false);
  }

  /** A replica has its keys from the moment at which it becomes one, and not only after anti-entropy. */
  #checkReplica(name: string): void {
    const { topology, store, number } = this.#cluster.node(name);
    if (topology?.promotion === undefined || this.#base === undefined) return;
    const { empty } = lossOf(this.#base, this.#lostIn(this.#base));
    const rows = preferenceListsOf(topology);
    for (const key of EARLY_KEYS.map((text) => Buffer.from(text))) {
      const hash = nameHash(Namespace.key, key, topology.hashSeed);
      const partition = partitionOfHash(hash, topology.partitions);
      if (
        rows[partition].includes(number) &&
        !empty.includes(partition) &&
        !store?.lookup(hash, viewOf(key), 0, key.length)
      )
        this.fail(`${name} is a replica of ${key} in epoch ${topology.epoch}, and lacks it`);
    }
  }

  /** A join that begins for a node of the lost side cannot end, and holds up the new nodes. */
  #checkJoiner(name: string): void {
    const { topology } = this.#cluster.node(name);
    if (topology?.promotion === undefined || this.#hasOldSideReturned) return;
    for (const { host, standing } of topology.nodes)
      if (standing === 'joining' && this.#oldSide.includes(host))
        this.fail(`${name} begins to admit ${host} of the lost side, in epoch ${topology.epoch}`);
  }

  #checkNodes(): void {
    const cluster = this.#cluster;
    const { promotion, replicas, replicationFactor, nodes } = cluster.topology as WireTopology;
    if (replicas < Math.min(replicationFactor, nodes.filter(({ standing }) => standing === 'member').length))
      this.fail(`the grown cluster has ${replicas} replicas`);
    for (const name of this.#oldSide) {
      const { lamport, topology } = cluster.node(name);
      if (topology?.promotion === undefined && (lamport?.current ?? 0) >= (promotion?.counter ?? 0))
        this.fail(`${name} has taken the clock of the promoted side`);
    }
    const ids = new Set(
      cluster.names.flatMap((name) => (this.#off.has(name) ? [] : (cluster.node(name).topology?.hashSeed ?? []))),
    );
    if (ids.size > 1) this.fail('a second cluster has arisen');
    for (const text of cluster.fatalTexts()) this.fail(text);
  }

  #injectFaults(forMs: number): void {
    if (forMs === 0) return;
    this.#faultsEndMs = this.world.nowMs + forMs;
    this.begin('faults', `${injectFaults(this.#cluster, this.#shape[0], this.#faultsEndMs, 700)} for ${forMs} ms`);
  }

  async #reconfigure(): Promise<void> {
    const { random, world } = this;
    const [members] = this.#shape;
    const node = 1 + random.below(members);
    const request = random.pick<WireRequest | undefined>([
      undefined,
      { kind: 'weigh', node, weight: 2 },
      members > 3 ? { kind: 'leave', node } : undefined,
    ]);
    if (request === undefined) this.#start([this.#cluster.names[members]]);
    else if (world.isRunning('n1')) this.#cluster.node('n1').reconfigurer?.submit(request, false);
    const endMs = world.nowMs + random.between(300, 1800);
    // Half of the joins are cut off while their request is still queued.
    const endsEarly = request === undefined && random.chance(0.5);
    const isQueued = (name: string): boolean =>
      world.isRunning(name) && this.#cluster.node(name).reconfigurer?.waiting[0]?.kind === 'join';
    while (world.nowMs < endMs && !(endsEarly && this.#cluster.names.some(isQueued))) await this.pass(50);
  }

  #cut(): void {
    const { random, world } = this;
    const cluster = this.#cluster;
    const [members, , lost] = this.#shape;
    const topology = cluster.topology as WireTopology;
    const started = cluster.names.filter((name) => !this.#off.has(name) && !cluster.departed.has(name));
    // The replicas of one partition come first, so that it loses its majority.
    const replicas = random.pick(preferenceListsOf(topology)).map((number) => nodeOf(topology, number)?.host as string);
    const joiners = started.filter(
      (name) => name === cluster.names[members] && 2 * Number(lost) > members && random.chance(0.5),
    );
    this.#oldSide =
      lost === 'standby'
        ? started.filter((name) => world.network.zones?.zoneOf(name) !== 'c')
        : [...new Set([...replicas.slice(0, lost), ...joiners])];
    const livesOn = !this.#isEmptied && random.chance(0.8);
    this.begin(livesOn ? 'old-side-lives' : 'old-side-dies', `${this.#oldSide}`);
    this.#load.phase = 'cut';
    this.#sever([...this.#oldSide, 'old-program'], [...this.#newSide, 'new-program', 'operator'], true);
    for (const name of livesOn ? [] : this.#oldSide) {
      this.#off.add(name);
      if (world.isRunning(name)) cluster.crash(name);
    }
  }

  get #newSide(): string[] {
    return this.#cluster.names.filter((name) => !this.#oldSide.includes(name));
  }

  #sever(ones: readonly string[], others: readonly string[], isCut: boolean): void {
    const { network } = this.world;
    for (const link of ones.flatMap((one) =>
      others.flatMap((other) => [network.link(one, other), network.link(other, one)]),
    )) {
      link.staysCut = isCut;
      network.healLink(link);
    }
  }

  #removeSurvivorsAtOldSide(): void {
    for (const name of this.#oldSide.filter((one) => this.world.isRunning(one))) {
      const { reconfigurer, topology } = this.#cluster.node(name);
      for (const { number, host } of topology?.nodes ?? [])
        if (!this.#oldSide.includes(host)) reconfigurer?.submit({ kind: 'remove', node: number }, false);
    }
  }

  #lostIn({ nodes }: WireTopology): number[] {
    return nodes
      .filter(({ host }) => this.#oldSide.includes(host) || this.#cluster.departed.has(host))
      .map(({ number }) => number);
  }

  /** Repeats the command until it succeeds. False if a reconfiguration has left nothing to promote. */
  async #promote(): Promise<boolean> {
    const { world } = this;
    const cluster = this.#cluster;
    const connect = async (): Promise<Client> => {
      const client = libraryClient(cluster, this.#operator, ADMIN);
      await client.ready();
      return client;
    };
    for (const endMs = world.nowMs + WAIT_MS_MAX; world.nowMs < endMs; await this.pass(300)) {
      const [known] = this.#newSide
        .flatMap((name) => (this.#off.has(name) ? [] : (cluster.node(name).topology ?? [])))
        .sort((one, other) => other.epoch - one.epoch);
      if (known === undefined) continue;
      if (known.promotion !== undefined) return true;
      const lost = this.#lostIn(known);
      const { hasMajority, stranded, rows } = lossOf(known, lost);
      if ((hasMajority && stranded.length === 0) || rows.flat().length === 0) return false;
      // Amid faults a survivor may not answer, and a plain `promote` would give it up.
      const isCalm = this.#faultsEndMs === 0 && !hasMajority;
      const isZone = this.#shape[2] === 'standby' && cluster.departed.size === 0;
      const words = isZone
        ? ['promote', '--zone', 'c']
        : isCalm
          ? ['promote']
          : ['remove', ...lost.map(String), '--accept-loss'];
      const { code, text } = await this.settle(
        runCommand(
          this.#operator,
          connect,
          [registerPromote, registerRemoveCommand],
          [...words, '--yes', '--no-wait', '--accept-empty'],
        ),
      );
      this.#preview += text;
      this.note(`memdb ${words.join(' ')}: ${text}`);
      if (code === 0) this.begin(`${words[0]}${known.pending === undefined ? '' : '-amid-a-move'}`);
    }
    throw new Error('the command does not succeed');
  }

  #returnOldSide(): void {
    this.note('the old side returns');
    this.#hasOldSideReturned = true;
    // A joiner that the old side has not admitted may join the survivors, and its program would follow it.
    this.#sever(
      this.#oldSide.filter((name) => this.#isEmptied || name === this.#cluster.names[this.#shape[0]]),
      ['old-program'],
      true,
    );
    this.#sever(this.#oldSide, this.#newSide, false);
    this.#sever(this.#oldSide, ['new-program'], false);
    if (this.#isEmptied) this.begin('old-side-is-emptied');
    for (const name of this.#isEmptied ? this.#oldSide : []) this.world.disk(name).wipe();
    this.#start(this.#oldSide);
  }

  #start(names: readonly string[]): void {
    for (const name of names) {
      this.#off.delete(name);
      if (!this.world.isRunning(name)) this.#cluster.tryStart(name);
    }
  }

  async #await(what: string, isDone: () => boolean): Promise<void> {
    if (!(await this.until(isDone, WAIT_MS_MAX)))
      throw new Error(`waited in vain until ${what}; ${this.#cluster.fatalTexts()}`);
  }
}
