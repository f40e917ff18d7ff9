import { SimRandom } from '../../simulator/world/sim-random.js';
import { checkCalls } from './check-calls.js';
import type { ModelClient } from './model-client.js';
import type { ModelNode } from './model-node.js';
import { ModelWorld, NODES } from './model-world.js';
import { type Counts, isPlainWrite, type Kind, NEVER, noCounts, type RepeatRules } from './terms.js';

const STEPS_MAX = 260;
const KEYS = ['plain', 'plain', 'turns serial', 'serial'] as const;
const PLAIN_KINDS: readonly Kind[] = ['set', 'set', 'delete', 'get', 'get'];
const KINDS = {
  plain: PLAIN_KINDS,
  'turns serial': [...PLAIN_KINDS, 'cas'],
  serial: [...PLAIN_KINDS, 'cas', 'cas'],
} as const;

type Log = (line: string) => void;

/**
 * Runs one random schedule of repeated writes, and returns the promise that it breaks. Two clients pipeline calls on one key, and give up on
 * their nodes at any moment. Nodes freeze, crash and forward, the key moves, and values expire and are purged. Windows and leases are tiny, so
 * that stamps often pass them. A round of Paxos is one step, and there are no batches, openings or long links.
 */
export function runSchedule(
  rules: RepeatRules,
  seed: number,
  counts: Counts = noCounts(),
  log?: Log,
): string | undefined {
  const random = new SimRandom(seed);
  const key = random.pick(KEYS);
  const [window, lease] = [random.pick([2, 4, 8, 30]), random.pick([1, 5, 40])];
  const firstNodes = [random.pick(['A', 'A', 'D']), random.pick(NODES)];
  const world = new ModelWorld({ rules, counts, window, lease, isSerial: key === 'serial', firstNodes, log });
  new Scheduler(world, random, key, log).run();
  if (!world.end()) return 'a call never ends';
  const writes = world.history.filter(isPlainWrite);
  counts.writesAtOne += writes.filter(({ isAtOne }) => isAtOne).length;
  if (key === 'plain') {
    counts.writes += writes.length;
    counts.unknown += writes.filter(({ end }) => end === NEVER).length;
  }
  for (const call of log === undefined ? [] : world.history) log?.(JSON.stringify(call));
  return checkCalls(world.history, key);
}

/** Takes one of the possible steps at a time. Each schedule draws its own weights. */
class Scheduler {
  readonly #world: ModelWorld;
  readonly #random: SimRandom;
  readonly #kinds: readonly Kind[];
  readonly #log: Log | undefined;
  readonly #mix: Readonly<
    Record<'depth' | 'calls' | 'impatience' | 'crashes' | 'traffic' | 'moves' | 'atOne' | 'ttls', number>
  >;
  #frozen: ModelNode | undefined = undefined;
  #totalWeight = 0;
  #chosen: () => void = () => {};

  constructor(world: ModelWorld, random: SimRandom, key: keyof typeof KINDS, log: Log | undefined) {
    [this.#world, this.#random, this.#kinds, this.#log] = [world, random, KINDS[key], log];
    this.#mix = {
      depth: random.pick([1, 2, 2, 3]),
      calls: random.pick([3, 5, 8, 10]),
      impatience: random.pick([0.01, 0.04, 0.15]),
      crashes: random.pick([0, 0.004, 0.02]),
      traffic: random.pick([0, 0.03, 0.2]),
      moves: random.pick([0, 0.05, 0.2]),
      // A serial key takes a round at any consistency.
      atOne: key === 'serial' ? 0 : random.pick([0, 0, 0.3]),
      ttls: random.pick([0, 0, 0.5]),
    };
  }

  run(): void {
    const [world, random] = [this.#world, this.#random];
    for (let step = 0; step < STEPS_MAX; step++) {
      const isIdle = world.history.length === this.#mix.calls && world.clients.every(({ open }) => open.length === 0);
      if (isIdle && random.chance(0.05)) return;
      if (random.chance(0.04)) this.#frozen = random.pick([undefined, world.nodes[0], ...world.nodes]);
      if (random.chance(0.05))
        for (const channel of world.channels.values()) channel.speed = random.pick([1, 1, 1, 0.2, 0.01]);
      this.#totalWeight = 0;
      this.#offerSteps();
      world.tick();
      this.#chosen();
    }
  }

  #offer(weight: number, action: () => void, who?: { readonly name: string }, what?: string): void {
    this.#totalWeight += weight;
    if (weight === 0 || this.#random.unit() * this.#totalWeight > weight) return;
    this.#chosen = (): void => {
      if (what !== undefined) this.#log?.(`${who?.name ?? 'the key'} ${what}`);
      action();
    };
  }

  #offerSteps(): void {
    const world = this.#world;
    const running = world.nodes.filter((node) => node.isUp && node !== this.#frozen);
    for (const channel of world.channels.values())
      if (channel.messages.length !== 0 && channel.to !== this.#frozen?.name)
        this.#offer(channel.speed, () => world.deliver(channel));
    for (const client of world.clients) this.#offerStepsOfClient(client);
    for (const node of running) this.#offerStepsOfNode(node, running);
    for (const node of world.nodes) if (!node.isUp) this.#offer(0.06, () => world.restart(node), node, 'restarts');
    const move = (): void => world.advanceMove(this.#shuffled(running.filter(({ name }) => name !== 'D')).slice(0, 2));
    if (world.move !== 'done') this.#offer(this.#mix.moves, move, undefined, `moves on from ${world.move}`);
    this.#offer(0.1, () => world.purge());
  }

  #offerStepsOfClient(client: ModelClient): void {
    const [world, random, mix] = [this.#world, this.#random, this.#mix];
    const { open } = client;
    const call = (): void => {
      const kind = random.pick(this.#kinds);
      const ttl = kind === 'set' && random.chance(mix.ttls) ? random.pick([5, 20, 60]) : NEVER;
      world.call(client, kind, isPlainWrite({ kind }) && random.chance(mix.atOne), ttl);
    };
    if (world.history.length < mix.calls && open.length < mix.depth && !open.some((one) => one.call.kind === 'cas'))
      this.#offer(0.3, call);
    if (open.length !== 0) this.#offer(mix.impatience, () => client.giveUp(random.pick(NODES)), client, 'gives up');
    // A node that forwards for Redis clients has a clock that other keys move.
    if (client.name === 'c2') this.#offer(mix.traffic / 2, () => client.clock++);
  }

  #offerStepsOfNode(node: ModelNode, running: readonly ModelNode[]): void {
    const [world, random, mix] = [this.#world, this.#random, this.#mix];
    const round = (): void => {
      const partners = world.partnersOf(node, this.#shuffled(running));
      const isLost = random.chance(0.1);
      this.#log?.(`  with ${partners?.map(({ name }) => name) ?? 'too few'}${isLost ? ', and loses it' : ''}`);
      if (partners !== undefined) node.round(partners, isLost);
    };
    const reroute = (): void => {
      node.gateway = random.pick(['B', 'C']);
      node.failForwarded();
    };
    const stampOtherKeys = (): void => {
      for (let count = random.pick([1, 2, 6]); count > 0; count--) node.nextCounter();
    };
    if (node.memory !== node.disk) this.#offer(0.8, () => node.sync(), node, 'syncs');
    if (node.rounds.length !== 0) this.#offer(0.5, round, node, 'runs a round');
    if (node.writes.length !== 0) this.#offer(0.01, () => node.timeOutWrite(), node, 'times a write out');
    if (node.isForwarding) this.#offer(0.02, reroute, node, 'gives up what it has forwarded');
    this.#offer(0.02, () => world.antiEntropy(node, random.pick(running)));
    this.#offer(mix.traffic, stampOtherKeys);
    this.#offer(mix.crashes, () => world.crash(node), node, 'crashes');
  }

  #shuffled(nodes: readonly ModelNode[]): ModelNode[] {
    const left = [...nodes];
    return nodes.flatMap(() => left.splice(this.#random.below(left.length), 1));
  }
}
