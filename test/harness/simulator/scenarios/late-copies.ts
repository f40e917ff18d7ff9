import { type Client, MemDbError } from '@memdb/client';
import { libraryClient } from '../actors/connections.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { ClientRun, resultOrError } from './client-run.js';

const KINDS = ['late request', 'late stream', 'late answer', 'two writes', 'late verdict', 'lost result'] as const;
const LATE_MS = 700;

/**
 * A client gives up on a node that lives, and repeats its write at another. The first attempt arrives after somebody else has
 * written the key, and must not hide that write (docs/design/quorum.md#repeats).
 */
export function simulateLateCopies(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'late-copies', 2 * KINDS.length);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #other: Client;

  constructor(seed: number) {
    super(seed, 'late-copies');
    this.#cluster = new SimCluster(this.world, { nodes: this.random.pick([3, 3, 5]), awaits: true });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#other = libraryClient(this.#cluster, this.world.createPorts('other', true), {});
  }

  protected async prepare(): Promise<void> {
    await this.settle(this.#other.ready());
  }

  protected async incident(count: number): Promise<void> {
    const kind = KINDS[count % KINDS.length];
    const [key, host, isSerial] = [`key-${count}`, `program-${count}`, count >= KINDS.length && kind !== 'late stream'];
    const db = libraryClient(this.#cluster, this.world.createPorts(host, true), {});
    await this.settle(db.ready());
    await this.pass(100);
    await this.settle<unknown>(isSerial ? db.cas(key, undefined, 'start') : db.set(key, 'start'));
    const first = this.#cluster.nameOf((await this.settle(db.explain(key))).owners[0].node) as string;
    this.begin(kind, `${key} at ${first}`);
    const { network } = this.world;
    if (kind === 'late request') network.link(host, first).detour(LATE_MS);
    else if (kind === 'lost result') network.link(first, host).cut();
    else network.link(first, host).detour(LATE_MS);
    if (kind === 'late stream') this.#delayStreams(first);
    if (kind === 'late answer') await this.#writeMeanwhile(db, key, isSerial);
    else if (kind === 'two writes') await this.#writeTwice(db, key);
    else if (kind === 'late verdict') await this.#failAndWrite(db, key);
    else if (kind === 'lost result') await this.#change(db, key);
    else await this.#writeAfterwards(db, key);
    await this.settle(db.close());
  }

  /** The node's clock runs ahead of those that do not hear it. */
  #delayStreams(first: string): void {
    const { lamport } = this.#cluster.node(first);
    for (const peer of this.#cluster.names) if (peer !== first) this.world.network.link(first, peer).detour(LATE_MS);
    this.world.network.link('other', first).detour(LATE_MS);
    lamport?.observe(lamport.current + 1000);
  }

  async #writeAfterwards(db: Client, key: string): Promise<void> {
    await this.settle(db.set(key, 'repeated'));
    // This write may be repeated too, which needs a client that has seen the key's last change.
    await this.settle(this.#other.get(key));
    await this.settle(this.#other.set(key, 'later'));
    await this.#expect(key, 'later');
  }

  /** On a serial key, a repeat must not undo the `cas` that has seen the first attempt. */
  async #writeMeanwhile(db: Client, key: string, isSerial: boolean): Promise<void> {
    const call = resultOrError(db.set(key, 'repeated'));
    await this.pass(20);
    const isSwapped = isSerial && (await this.settle(this.#other.cas(key, 'repeated', 'later')));
    const result = await this.settle(call);
    if (result instanceof MemDbError && !(isSwapped && result.outcome === 'unknown'))
      this.fail(`${key}: ${result.message}`);
    await this.#expect(key, isSwapped ? 'later' : 'repeated');
  }

  /** A repeat of the first would bring its value back. */
  async #writeTwice(db: Client, key: string): Promise<void> {
    await this.settle(Promise.all([db.set(key, 'one'), db.set(key, 'two')]));
    const writes = this.#cluster.names.flatMap((name) => this.#valuesIn(name, key).join(' '));
    if (writes.some((values) => /two.*one/.test(values))) this.fail(`${key} has had the values ${writes}`);
    await this.#expect(key, 'two');
  }

  /** The `cas` has failed its comparison. Its repeat would succeed, after the write that follows it. */
  async #failAndWrite(db: Client, key: string): Promise<void> {
    const calls = [db.cas(key, 'second', 'first'), db.set(key, 'second', { consistency: 'serial' })];
    const [result] = await this.settle(Promise.all(calls.map((call) => resultOrError<unknown>(call))));
    if (result === true) this.fail(`the cas of ${key} has passed a later write`);
    await this.#expect(key, 'second');
  }

  async #change(db: Client, key: string): Promise<void> {
    const { before } = await this.settle(db.change(key, { then: { set: 'changed' } }));
    if (before !== 'start') this.fail(`the change of ${key} has found ${before}`);
    await this.#expect(key, 'changed');
  }

  /** The values of the key's plain records in a node's log, by their stamps. */
  #valuesIn(name: string, key: string): string[] {
    const found: [number, string][] = [];
    for (const cursor = this.#cluster.node(name).store?.logCursor(0); cursor?.next() === true;) {
      const text = Buffer.from(
        cursor.segment.bytes.subarray(cursor.keyStart, cursor.keyStart + key.length + 3),
      ).toString();
      if (cursor.keyLength === key.length && text.startsWith(key)) found.push([cursor.counter, text.slice(key.length)]);
    }
    return found.sort(([one], [other]) => one - other).map(([, value]) => value);
  }

  async #expect(key: string, expected: string): Promise<void> {
    await this.pass(2 * LATE_MS);
    this.world.heal();
    await this.pass(3000);
    const { value } = await this.settle(this.#other.quorumGet(key, { replies: 'all' }));
    if (value !== expected) this.fail(`${key} has ${value}, and not ${expected}`);
  }
}
