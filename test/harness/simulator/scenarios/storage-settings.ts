import type { NodeConfig } from '../../../../src/node/options.js';
import { segmentPath } from '../../../../src/storage/log/segment-header.js';
import { StorageError } from '../../../../src/storage/log/storage-error.js';
import type { Store } from '../../../../src/storage/store.js';
import { decoded, failureOf, padded } from '../actors/collections/words.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import type { SimRandom } from '../world/sim-random.js';
import { ATOMIC, RedisRun } from './redis-run.js';

const [KIB, MIB] = [2 ** 10, 2 ** 20];
const INCIDENTS = 4;
const [KEYS, VALUE_BYTES] = [40, 60_000];
const ATTEMPTS_MAX = 20;
/** A start says within this time what it waits for. */
const SILENCE_MS_MAX = 10_000;
const HARMS = ['zeros', 'noise', 'blank', 'missing'] as const;

type Settings = Partial<NodeConfig['storage']>;

/**
 * A node stops, cleanly or not, and starts with other storage settings. It must serve again, take writes that fill
 * several files, and have all that was acknowledged. After a clean stop the end of its log may be damaged first: then it
 * must refuse to start, and change no file of the log. If its disk hangs at the start, it must say so.
 */
export function simulateStorageSettings(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed, new Map()).play(options, 'storage-settings', INCIDENTS);
}

function drawSettings(random: SimRandom): Settings {
  const eviction = random.pick(['reject', 'lru', 'allkeys-lru'] as const);
  return {
    durability: random.pick(['sync', 'interval']),
    syncIntervalMs: random.pick([1, 100, 5000]),
    segmentBytes: random.pick([256 * KIB, 512 * KIB, MIB, 2 * MIB, 4 * MIB, 16 * MIB]),
    compression: random.pick(['on', 'off']),
    memoryBytesMax: random.pick(eviction === 'reject' ? [0, 64 * MIB] : [128 * MIB, 256 * MIB]),
    entriesMax: random.pick([0, 1000]),
    eviction,
  };
}

class Run extends RedisRun {
  readonly #settings: Map<string, Settings>;
  /** By key: the last acknowledged value, and later ones whose outcome is unknown. */
  readonly #values: Map<number, string[]> = new Map();
  #written = 0;

  constructor(seed: number, settings: Map<string, Settings>) {
    super(seed, 'storage-settings', (random) => {
      const first = drawSettings(random);
      return {
        nodes: random.pick([1, 3]),
        valueBytesMax: 64 * KIB,
        storageOf: (name) => settings.get(name) ?? first,
        isExpectedRefusal: (error) => error instanceof StorageError && error.code === 'corrupt',
      };
    });
    this.#settings = settings;
  }

  protected prepare(): Promise<void> {
    return this.#write('n1', this.random.pick([1, KEYS]));
  }

  protected async incident(): Promise<void> {
    const { cluster, random, world } = this;
    const victim = random.pick(cluster.names);
    const end = random.pick(['stop', 'stop', 'kill'] as const);
    const settings = drawSettings(random);
    this.begin(end, `${victim} ${JSON.stringify(settings)}`);
    if (end === 'kill') cluster.crash(victim, { powerLoss: false });
    else {
      await this.settle(new Promise((stopped) => cluster.node(victim).drain(stopped)));
      cluster.stop(victim);
    }
    this.#settings.set(victim, settings);
    if (end === 'stop' && random.chance(0.5)) this.#startWithDamagedEnd(victim);
    if (this.broken.length > 0) return;
    const { behaviour } = world.disk(victim);
    behaviour.isHung = random.chance(0.2);
    cluster.start([victim]);
    if (behaviour.isHung) {
      this.begin('hung-start');
      await this.pass(SILENCE_MS_MAX);
      if (!/start-waits.*the disk/.test(cluster.log([victim]))) this.fail(`${victim} does not say what it waits for`);
      behaviour.isHung = false;
    }
    cluster.awaitReady();
    await this.#read(victim);
    await this.#write(victim, random.pick([1, 2 * KEYS]));
    for (const text of cluster.fatalTexts()) this.fail(text);
  }

  #startWithDamagedEnd(name: string): void {
    const { cluster, random } = this;
    const image = this.world.disk(name);
    const store = cluster.node(name).store as Store;
    const { segment, offset } = store.appended;
    // Records from peers may follow the last one of this node, also in a later file.
    const path = segmentPath(segment.id);
    const whole = image.backup();
    const bytes = whole.get(path)?.slice();
    if (!(bytes instanceof Uint8Array) || segment.retired || segment.compressed) return;
    const harm = random.pick(HARMS);
    this.begin(`end-${harm}`, path);
    if (harm === 'noise') for (let at = 0; at < segment.tail; at++) bytes[at] = random.below(256);
    else bytes.fill(0, harm === 'zeros' ? offset : 0);
    const damaged = new Map(whole).set(path, bytes);
    if (harm === 'missing') damaged.delete(path);
    image.restore(damaged);
    const paths = image.paths().join();
    for (const attempt of ['first', 'second']) {
      const refusal = cluster.tryStart(name);
      if (refusal === undefined) throw new Error(`the ${attempt} start of ${name} has not noticed ${harm} in ${path}`);
      if (!refusal.message.includes(path)) this.fail(`${name} names another file than ${path}: ${refusal.message}`);
      if (image.paths().join() !== paths) this.fail(`${name} has removed or added a file: ${image.paths()}`);
    }
    image.restore(whole);
  }

  async #write(host: string, count: number): Promise<void> {
    for (let done = 0; done < count; done++) {
      const key = this.#written % KEYS;
      const value = `v${this.#written++}~${VALUE_BYTES}`;
      this.#values.set(key, [...(this.#values.get(key) ?? []), value]);
      if ((await this.#insist(host, key, ['SET', `k${key}`, padded(value)])) === undefined) return;
      this.#values.set(key, [value]);
    }
  }

  async #read(host: string): Promise<void> {
    for (const [key, values] of this.#values) {
      const reply = await this.#insist(host, key, ['GET', `k${key}`]);
      if (reply === undefined) return;
      if (!values.includes(`${decoded(reply)}`)) this.fail(`k${key} has ${decoded(reply)} instead of ${values}`);
    }
  }

  /** Repeats a command until it succeeds. One key in four lies in an atomic database. */
  async #insist(host: string, key: number, words: string[]): Promise<string | undefined> {
    let reply: string | undefined;
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      reply = await this.call(host, key % 4 === 3 ? ATOMIC : 0, words);
      if (failureOf(reply) === undefined && reply?.[0] !== '-') return reply;
      await this.pass(100);
    }
    this.fail(`${words[0]} ${words[1]} at ${host} is still answered with ${reply}`);
    return undefined;
  }
}
