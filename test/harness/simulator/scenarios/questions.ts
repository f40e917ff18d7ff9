import type { Words } from '../../../redis/support/raw-redis.js';
import { RedisConnection } from '../actors/redis-connection.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import type { SimPorts } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';

const INCIDENTS = 10;
const FAULTS = ['none', 'slow', 'crash', 'freeze', 'cut', 'one-way', 'reset', 'stop'] as const;
type Fault = (typeof FAULTS)[number];
/** The time for a reply if a node has just fallen silent, and at any other time. */
const FIRST_REPLY_MS = 700;
const REPLY_MS = 200;

interface Client {
  readonly connection: RedisConnection;
  readonly id: string;
}

/**
 * Clients list and kill each other across the cluster, while one node fails. A reply comes in time, and covers every
 * node that the fault has spared, as does MONITOR. No client id is given twice.
 */
export function simulateQuestions(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'questions', INCIDENTS);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #ports: SimPorts;
  readonly #ids = new Set<string>();

  constructor(seed: number) {
    super(seed, 'questions');
    const durability = this.random.pick(['sync', 'interval'] as const);
    this.#cluster = new SimCluster(this.world, { nodes: this.random.pick([3, 5]), durability, redis: true });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#ports = this.world.createPorts('program', true);
  }

  protected prepare(): Promise<void> {
    return Promise.resolve();
  }

  protected async incident(): Promise<void> {
    const { world, random } = this;
    const cluster = this.#cluster;
    const clients: Client[] = [];
    for (const host of [...cluster.names, ...cluster.names]) clients.push(await this.#connect(host));
    const victim = random.pick(cluster.names);
    const others = clients.filter(({ connection }) => connection.host !== victim);
    const asker = random.pick(others);
    const fault = random.pick(FAULTS);
    const spared = fault === 'none' || fault === 'slow' ? clients : others;
    this.begin(fault, `${victim}, asked at ${asker.connection.host}`);
    const monitor = await this.#connect(asker.connection.host);
    const lines: string[] = [];
    monitor.connection.onPush = (line) => lines.push(line);
    const checkMonitor = async (senders: readonly Client[]): Promise<void> => {
      lines.length = 0;
      for (const sender of senders) await this.#ask(sender, ['ECHO', sender.id], REPLY_MS);
      await this.pass(REPLY_MS);
      for (const { id, connection } of senders)
        if (lines.filter((line) => line.includes(`"ECHO" "${id}"`)).length !== 1)
          this.fail(`a monitor at ${monitor.connection.host} has not seen a command at ${connection.host} once`);
    };
    await this.#ask(monitor, ['MONITOR'], REPLY_MS);
    await checkMonitor(clients);
    // The fault may strike while the first question is under way.
    world.at(world.nowMs + random.between(0, 3), () => this.#strike(fault, victim, asker.connection.host));
    await this.pass(random.pick([0, 2, 5]));
    await this.#checkList(asker, spared, FIRST_REPLY_MS);
    await this.pass(5);
    await this.#checkList(asker, spared, FIRST_REPLY_MS);
    await this.#checkList(asker, spared, REPLY_MS);
    await checkMonitor(spared);

    const target = random.pick(spared.filter((one) => one !== asker));
    const killed = await this.#ask(asker, ['CLIENT', 'KILL', 'ID', target.id], REPLY_MS);
    await this.pass(REPLY_MS);
    const closed = spared.filter(({ connection }) => connection.isClosed);
    if (killed !== ':1\r\n' || closed.length !== 1 || closed[0] !== target)
      this.fail(`CLIENT KILL ID ${target.id} got ${killed}, and closed ${closed.map(({ id }) => id)}`);

    await this.pass(random.pick([0, 3000]));
    world.heal();
    if (fault === 'freeze') world.resume(victim);
    if (!world.isRunning(victim)) cluster.start([victim]);
    await this.pass(REPLY_MS);
    cluster.awaitReady();
    await this.pass(FIRST_REPLY_MS);
    const newcomer = await this.#connect(victim);
    await this.#checkList(asker, [newcomer], REPLY_MS);
    await checkMonitor([newcomer]);
    for (const { connection } of [...clients, monitor, newcomer]) connection.close();
  }

  #strike(fault: Fault, victim: string, asked: string): void {
    const { world } = this;
    if (fault === 'slow') world.network.link(victim, asked).detour(this.random.between(20, 120));
    else if (fault === 'crash') this.#cluster.crash(victim, { powerLoss: this.random.chance(0.5) });
    else if (fault === 'freeze') world.pause(victim);
    else if (fault === 'cut' || fault === 'one-way') world.cut(victim, asked, { oneWay: fault === 'one-way' });
    else if (fault === 'reset') world.reset(victim, asked);
    else if (fault === 'stop') this.#cluster.node(victim).drain(() => this.#cluster.stop(victim));
  }

  async #connect(host: string): Promise<Client> {
    const connection = new RedisConnection(this.#ports, host);
    await this.settle(connection.settled);
    const id = (await this.#ask({ connection, id: '' }, ['CLIENT', 'ID'], REPLY_MS)).slice(1, -2);
    if (this.#ids.has(id) || !Number.isSafeInteger(Number(id)))
      this.fail(`${host} gave the id ${id}, which is not new`);
    this.#ids.add(id);
    return { connection, id };
  }

  async #checkList(asker: Client, expected: readonly Client[], withinMs: number): Promise<void> {
    const reply = await this.#ask(asker, ['CLIENT', 'LIST'], withinMs);
    for (const { connection, id } of expected) {
      const times = reply.split(`id=${id} `).length - 1;
      if (times !== 1) this.fail(`${asker.connection.host} lists ${id} of ${connection.host} ${times} times`);
    }
  }

  async #ask({ connection }: Client, words: Words, withinMs: number): Promise<string> {
    const sentMs = this.world.nowMs;
    const reply = await this.settle(new Promise((resolve) => connection.send([words], (_, text) => resolve(text))));
    const tookMs = this.world.nowMs - sentMs;
    if (tookMs > withinMs) this.fail(`${words.join(' ')} at ${connection.host} took ${tookMs.toFixed(0)} ms`);
    return `${reply}`;
  }
}
