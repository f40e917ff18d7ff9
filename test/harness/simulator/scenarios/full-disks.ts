import type { Words } from '../../../redis/support/raw-redis.js';
import { BareClient, type BareReply, LEVEL } from '../actors/bare-client.js';
import { RedisConnection } from '../actors/redis-connection.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SIM_PORT, SimCluster } from '../world/sim-cluster.js';
import type { SimPorts } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';

/** Every key stands for a number that only its one writer raises, by one with each write. */
interface Kind {
  readonly write: (key: string, number: number) => readonly Words[];
  readonly read: (key: string) => Words;
  /** Whether it is written until the disks are full. Otherwise it is written once, and stays an opening. */
  readonly isBusy?: boolean;
  readonly expires?: boolean;
  /** A counter of MemDB's own clients. */
  readonly isCounter?: boolean;
}

interface Key extends Kind {
  readonly name: string;
  /** The writes that may have taken effect, those that have, and the highest number that was acknowledged or read. */
  begun: number;
  acknowledged: number;
  seen: number;
  isSeenExpired: boolean;
}

const TTL_MS = 9000;
const ELEMENT = 'x'.repeat(40);
const get = (key: string): Words => ['GET', key];
const llen = (key: string): Words => ['LLEN', key];
const push = (key: string): Words[] => [['RPUSH', key, ELEMENT]];
const lock = (key: string): Words => ['SET', key, '1', 'NX', 'PX', `${TTL_MS}`];
const renew = (key: string): Words => ['PEXPIRE', key, `${TTL_MS}`];
const KINDS: Readonly<Record<string, Kind>> = {
  absent: { write: () => [], read: llen },
  list: { write: push, read: llen },
  once: { write: (key) => [['SET', key, '1', 'NX']], read: get },
  lock: { write: (key) => [lock(key)], read: get, expires: true },
  session: { write: (key) => [['HSET', key, 'a', '1'], renew(key)], read: (key) => ['HLEN', key], expires: true },
  queue: { write: push, read: llen, isBusy: true },
  count: { write: (key) => [['INCR', key]], read: get, isBusy: true },
  counter: { write: () => [['add']], read: get, isBusy: true, isCounter: true },
  plain: { write: (key, number) => [['SET', key, `${number}`]], read: get, isBusy: true },
  window: {
    write: (key) => [
      ['EVAL', `redis.call('INCR', KEYS[1]) return redis.call('PEXPIRE', KEYS[1], ${TTL_MS})`, '1', key],
    ],
    read: get,
    isBusy: true,
    expires: true,
  },
};
const STEPS = ['fill', 'expire', 'restart', 'free'] as const;

/**
 * The disks of all nodes fill up, one after the other, under writes and reads. Then every key can still be read at every
 * node, also after it has expired and after a restart. No read ever goes back.
 */
export function simulateFullDisks(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'full-disks', STEPS.length);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #ports: SimPorts;
  readonly #keys: Key[];
  readonly #connections = new Map<string, RedisConnection>();
  readonly #natives = new Map<string, BareClient>();

  constructor(seed: number) {
    super(seed, 'full-disks');
    this.#cluster = new SimCluster(this.world, {
      nodes: this.random.pick([1, 3, 3, 3, 4]),
      durability: this.random.pick(['sync', 'sync', 'interval'] as const),
      segmentBytes: 128 * 1024,
      valueBytesMax: 16 * 1024,
      redis: true,
      isExpectedRefusal: (error) => /No space|no room/.test(error.message),
    });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.world.chains++;
    this.#ports = this.world.createPorts('program', true);
    const fresh = { begun: 0, acknowledged: 0, seen: 0, isSeenExpired: false };
    this.#keys = Object.entries(KINDS).flatMap(([name, kind]) =>
      [1, 2, 3].map((number) => ({ ...kind, ...fresh, name: `${name}${number}` })),
    );
  }

  protected async prepare(): Promise<void> {
    await this.pass(500);
    for (const key of this.#keys) await this.settle(this.#write(key, this.random.pick(this.#cluster.names)));
  }

  protected async incident(count: number): Promise<void> {
    const { world, random } = this;
    const cluster = this.#cluster;
    const step = STEPS[count];
    this.begin(step);
    if (step === 'fill') await this.#fill();
    else if (step === 'expire') await this.pass(TTL_MS + 100);
    else if (step === 'restart') {
      for (const name of cluster.names.filter(() => random.chance(0.7))) {
        cluster.crash(name, { powerLoss: false });
        // A real node gives up a part of its file RESERVE to start.
        const disk = world.disk(name);
        do disk.behaviour.capacityBytes = Math.max(disk.behaviour.capacityBytes, disk.usedBytes()) + 4096;
        while (cluster.tryStart(name) !== undefined);
      }
      await this.pass(3000);
    } else {
      for (const name of cluster.names) world.disk(name).behaviour.capacityBytes = Number.POSITIVE_INFINITY;
      await this.pass(12_000);
    }
    await this.settle(Promise.all(this.#keys.map((key) => this.#readEverywhere(key, step))));
  }

  async #fill(): Promise<void> {
    const { world, random } = this;
    const { names } = this.#cluster;
    for (const name of names)
      world.disk(name).behaviour.capacityBytes = world.disk(name).usedBytes() + random.pick([0, 0, 1, 2]) * 70_000;
    let isOver = false;
    const repeat = async (act: () => Promise<unknown>, isDone: () => boolean): Promise<void> => {
      while (!isOver && !isDone()) {
        await act();
        await new Promise<void>((resolve) => world.at(world.nowMs + random.between(1, 40), resolve));
      }
    };
    const loops = this.#keys.flatMap((key) => {
      if (key.isBusy !== true) return [];
      const host = random.pick(names);
      return [
        repeat(
          () => this.#write(key, host),
          () => key.begun > key.acknowledged + 2,
        ),
        repeat(
          () => this.#read(key, random.pick(names)),
          () => false,
        ),
      ];
    });
    for (const bytes of [2000, 1]) {
      const isFull = (name: string): boolean =>
        this.#cluster.node(name).store?.admission(2 * bytes + 100, 0) === 'disk-full';
      for (let count = 0; count < 2000 && !names.every(isFull); count++) {
        // A client of one replica fills a disk that has more room than the others.
        const host = random.pick(names.filter((name) => !isFull(name)));
        const value = 'f'.repeat(bytes);
        await this.settle(
          this.#native(host, (client, done) => client.set(`f${bytes}.${count}`, value, LEVEL.one, done)),
        );
      }
      if (!names.every(isFull)) throw new Error('the disks do not fill');
    }
    await this.pass(200);
    isOver = true;
    await this.settle(Promise.all(loops));
  }

  async #write(key: Key, host: string): Promise<void> {
    const commands = key.write(key.name, key.begun + 1);
    if (commands.length === 0) return;
    const number = ++key.begun;
    let reply = '';
    if (key.isCounter !== true) for (const words of commands) reply = await this.#ask(host, `write ${key.name}`, words);
    else {
      const { error } = await this.#native(host, (client, done) => client.counterAdd(key.name, LEVEL.quorum, 1n, done));
      if (error !== undefined) reply = error.outcome === 'unknown' ? '-INDOUBT' : '-ERR';
    }
    if (reply.startsWith('-INDOUBT')) this.note(`write ${number} of ${key.name} at ${host} is in doubt`);
    if (!reply.startsWith('-')) key.seen = Math.max(key.seen, ++key.acknowledged);
    else if (!reply.startsWith('-INDOUBT')) key.begun--;
  }

  async #readEverywhere(key: Key, step: string): Promise<void> {
    for (const host of this.#cluster.names) {
      for (const level of key.read === get ? [undefined, LEVEL.quorum, LEVEL.serial] : [undefined]) {
        const failure = await this.#read(key, host, level);
        if (failure !== undefined)
          this.fail(`after ${step}, ${key.name} is not read at ${host}, at level ${level}: ${failure}`);
      }
    }
    if (key.expires === true && step !== 'fill' && !key.isSeenExpired)
      this.fail(`after ${step}, ${key.name} has not expired`);
  }

  /** Reads through Redis, or natively at `level`, and checks the result. Returns the error, if there is one. */
  async #read(key: Key, host: string, level?: number): Promise<string | undefined> {
    const { seen, isSeenExpired } = key;
    let text: string;
    if (key.isCounter === true) {
      const { error, number } = await this.#native(host, (client, done) =>
        client.counterGet(key.name, level ?? LEVEL.quorum, done),
      );
      text = error === undefined ? `:${number}\r\n` : `-${error.message}`;
    } else if (level === undefined) text = await this.#ask(host, `read ${key.name}`, key.read(key.name));
    else {
      const { error, value } = await this.#native(host, (client, done) => client.get(key.name, level, done));
      text = error === undefined ? `:${value ?? 0}\r\n` : `-${error.message}`;
    }
    if (text.startsWith('-')) return text;
    const number = text.startsWith('$-1') ? 0 : Number(/(\d+)\r\n$/.exec(text)?.[1]);
    const hasExpired = key.expires === true && number === 0 && this.world.nowMs > TTL_MS;
    if (!hasExpired && (isSeenExpired || number < seen || number > key.begun))
      this.fail(`${key.name} is ${number} at ${host}, after ${isSeenExpired ? 'it had expired' : seen}`);
    key.seen = Math.max(key.seen, number);
    key.isSeenExpired ||= hasExpired;
    return undefined;
  }

  async #ask(host: string, purpose: string, words: Words): Promise<string> {
    const known = this.#connections.get(`${host} ${purpose}`);
    const connection = known?.isClosed === false ? known : new RedisConnection(this.#ports, host);
    this.#connections.set(`${host} ${purpose}`, connection);
    await connection.settled;
    if (connection.isClosed) return '-refused';
    return new Promise((resolve) => connection.send([words], (_, reply) => resolve(reply ?? '-INDOUBT closed')));
  }

  async #native(host: string, ask: (client: BareClient, done: (reply: BareReply) => void) => void): Promise<BareReply> {
    const { world } = this;
    const known = this.#natives.get(host);
    const client = known?.closed === false ? known : new BareClient(this.#ports, { host, port: SIM_PORT });
    this.#natives.set(host, client);
    while (!client.ready) {
      if (client.closed) throw new Error(`${host} refuses a client`);
      await new Promise<void>((resolve) => world.at(world.nowMs + 1, resolve));
    }
    return new Promise((resolve) => ask(client, resolve));
  }
}
