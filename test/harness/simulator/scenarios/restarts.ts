import type { Words } from '../../../redis/support/raw-redis.js';
import { decoded } from '../actors/collections/words.js';
import { RedisConnection } from '../actors/redis-connection.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import type { SimPorts } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';

const INCIDENTS = ['restart', 'restart', 'restart', 'join', 'leave', 'unseen-run', 'late-link', 'lost-end'] as const;
type Incident = (typeof INCIDENTS)[number];
const COUNT = 6;
const SETTLE_MS = 2500;

interface Subscriber {
  readonly connection: RedisConnection;
  readonly isOfKeys: boolean;
  readonly heard: Set<string>;
  readonly confirmedMs: number;
}

/** An acknowledged message, or write of a key. */
interface Sent {
  readonly text: string;
  readonly isKey: boolean;
  readonly sentMs: number;
}

/**
 * One node restarts, joins or leaves, while clients publish and write at all nodes, also at that one from its first to
 * its last moment. If that happens in order, no subscriber at another node is closed. If a link fails meanwhile they may
 * be, but one that stays open has heard everything.
 */
export function simulateRestarts(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'restarts', COUNT);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #ports: SimPorts;
  /** The nodes that have not joined yet. */
  readonly #spare: string[];
  #subscribers: Subscriber[] = [];
  #sent: Sent[] = [];
  #last = 0;

  constructor(seed: number) {
    super(seed, 'restarts');
    const members = this.random.pick([3, 4]);
    const sentinel = this.random.chance(0.5);
    this.#cluster = new SimCluster(this.world, { nodes: members + 1, initialMembers: members, redis: true, sentinel });
    this.#spare = this.#cluster.names.slice(members);
    this.#cluster.start(this.#cluster.names.slice(0, members));
    this.#cluster.awaitReady();
    this.world.chains++;
    this.#ports = this.world.createPorts('program', true);
  }

  protected prepare(): Promise<void> {
    return this.pass(SETTLE_MS);
  }

  protected async incident(): Promise<void> {
    const { random, world } = this;
    const { members } = this.#cluster;
    const incident = random.pick(
      INCIDENTS.filter(
        (one) => (one !== 'join' || this.#spare.length !== 0) && (one !== 'leave' || members.length > 3),
      ),
    );
    const victim = incident === 'join' ? (this.#spare.pop() as string) : random.pick(members);
    const others = members.filter((name) => name !== victim);
    this.begin(incident, victim);
    for (const host of others) await this.#subscribeAt(host);
    // A slow link lets the other nodes admit a starting one long before this peer has told it who listens.
    const far = random.pick(others);
    if (incident !== 'leave' && random.chance(0.5)) world.network.link(far, victim).detour(random.between(5, 80));
    let isOver = false;
    const senders = [victim, victim, random.pick(others)].map((host) => this.#sendAt(host, () => isOver));
    await this.pass(random.between(20, 300));
    await this.#stage(incident, victim, far, others);
    await this.pass(300);
    isOver = true;
    await this.settle(Promise.all(senders));
    world.heal();
    this.#cluster.awaitReady();
    await this.pass(SETTLE_MS);
    this.#judge(incident, victim);
  }

  async #stage(incident: Incident, victim: string, far: string, others: readonly string[]): Promise<void> {
    const { world, random } = this;
    const cluster = this.#cluster;
    if (incident === 'leave') {
      const { number, reconfigurer } = cluster.node(victim);
      const refusal = reconfigurer?.submit({ kind: 'leave', node: number }, false);
      if (refusal !== undefined) throw new Error(refusal);
      return this.demand('the node has ended', () => !world.isRunning(victim));
    }
    if (incident === 'lost-end') {
      world.cut(victim, far, { oneWay: true });
      await this.pass(50);
    }
    if (incident !== 'join') {
      await this.#stop(victim);
      if (incident === 'lost-end') world.reset(victim, far);
      await this.pass(random.pick([50, 500, 3000]));
      await this.#subscribeAt(random.pick(others));
    }
    if (incident === 'unseen-run' || incident === 'late-link') {
      world.cut(victim, far);
      cluster.start([victim]);
      await this.pass(SETTLE_MS);
      if (incident === 'unseen-run') {
        if (random.chance(0.5)) await this.#stop(victim);
        else cluster.crash(victim, { powerLoss: false });
        await this.pass(20);
      }
      world.heal();
    }
    if (incident !== 'late-link') cluster.start([victim]);
    const serves = (): boolean => cluster.node(victim).notReadyReason() === undefined;
    await this.demand('the node is admitted', () => cluster.node(victim).membership?.admitted === true);
    if (incident === 'restart') await this.#subscribeAt(victim);
    await this.demand('the node serves', serves);
  }

  #stop(name: string): Promise<void> {
    const stopped = new Promise<void>((resolve) =>
      this.#cluster.node(name).drain(() => {
        this.#cluster.stop(name);
        resolve();
      }),
    );
    return this.settle(stopped);
  }

  async #subscribeAt(host: string): Promise<void> {
    for (const isOfKeys of [false, true]) {
      const connection = new RedisConnection(this.#ports, host);
      await this.settle(connection.settled);
      const heard = new Set<string>();
      connection.onPush = (push) => heard.add(`${(decoded(push) as string[]).at(-1)}`);
      const reply = await this.settle(ask(connection, ['SUBSCRIBE', isOfKeys ? '__keyevent@0__:set' : 'news']));
      if (reply?.startsWith('*') === true)
        this.#subscribers.push({ connection, isOfKeys, heard, confirmedMs: this.world.nowMs });
      else connection.close();
    }
  }

  /** Publishes and writes at one node as soon, and as long, as that answers. */
  async #sendAt(host: string, isOver: () => boolean): Promise<void> {
    const { world, random } = this;
    let connection: RedisConnection | undefined;
    while (!isOver()) {
      if (connection?.isClosed !== false && world.isRunning(host)) connection = new RedisConnection(this.#ports, host);
      await connection?.settled;
      const sent = { text: `m${++this.#last}`, isKey: random.chance(0.1), sentMs: world.nowMs };
      const words = sent.isKey ? ['SET', sent.text, '1'] : ['PUBLISH', 'news', sent.text];
      const reply = connection?.isReady === true ? await ask(connection, words) : undefined;
      const isAcknowledged = /^[+:]/.test(reply ?? '');
      if (isAcknowledged) this.#sent.push(sent);
      const pauseMs = random.between(1, isAcknowledged ? 30 : 6);
      await new Promise<void>((resolve) => world.at(world.nowMs + pauseMs, resolve));
    }
    connection?.close();
  }

  #judge(incident: Incident, victim: string): void {
    for (const { connection, isOfKeys, heard, confirmedMs } of this.#subscribers) {
      const who = `after ${incident} of ${victim}, the subscriber of ${isOfKeys ? 'keys' : 'news'} at ${connection.host}`;
      // New replicas give every watch a gap.
      const mustStay = incident === 'restart' || (!isOfKeys && (incident === 'join' || incident === 'leave'));
      const due = this.#sent.filter(({ isKey, sentMs }) => isKey === isOfKeys && sentMs > confirmedMs);
      const missed = due.find(({ text }) => !heard.has(text));
      if (connection.isClosed && mustStay) this.fail(`${who} since ${confirmedMs.toFixed(1)} is closed`);
      else if (!connection.isClosed && missed !== undefined)
        this.fail(`${who} is open, and has missed ${missed.text} of ${missed.sentMs.toFixed(1)}`);
      connection.close();
    }
    this.#subscribers = [];
    this.#sent = [];
  }
}

function ask(connection: RedisConnection, words: Words): Promise<string | undefined> {
  return new Promise((resolve) => connection.send([words], (_, reply) => resolve(reply)));
}
