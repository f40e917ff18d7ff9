import { type Client, type Keyspace, MemDbError } from '@memdb/client';
import { Namespace, partitionOfHash, type WireTopology } from '@memdb/protocol';
import type { Loss } from '../../../../../src/cluster/reconfiguration/promotion.js';
import { nameHash } from '../../../../../src/model/record.js';
import { SeenVersions } from '../../checks/check-spaces.js';
import { checkLinearizable, type Operation } from '../../checks/linearizability.js';
import { type RegisterInput, type RegisterOutput, registerModel } from '../../checks/register-model.js';
import type { SimCluster } from '../../world/sim-cluster.js';
import { SIM_PORT } from '../../world/sim-cluster.js';
import type { SimRandom } from '../../world/sim-random.js';
import { BareClient, LEVEL } from '../bare-client.js';
import { libraryClient } from '../connections.js';
import { SpaceCopy } from '../spaces/space-copy.js';
import { Shop } from './shop.js';

const REGISTERS = ['x', 'y', 'z'];
const ATOMIC = 16;
const SPACE = 'space';
const FOLLOWED = 'followed';
const PAUSE_MS = 250;
const QUOTA = 300n;

/** `whole`: before the cut. `cut`: until the survivors serve. */
export type Phase = 'whole' | 'cut' | 'promoted';

interface Write {
  readonly key: string;
  readonly kind: 'set' | 'delete' | 'add';
  readonly consistency: 'quorum' | 'all';
  readonly isOfOldSide: boolean;
  readonly began: Phase;
  /** The newest epoch of any node when it was acknowledged; undefined if it was not. */
  epoch?: number | undefined;
}

type RegisterCall = Operation<RegisterInput, RegisterOutput> & { readonly key: string; readonly isLate: boolean };

/** Programs on both sides of a promotion, and the checks of what they have seen. */
export class PromotedLoad {
  phase: Phase = 'whole';
  readonly #cluster: SimCluster;
  readonly #random: SimRandom;
  readonly #fail: (text: string) => void;
  readonly #writes: Write[] = [];
  readonly #calls: RegisterCall[] = [];
  readonly #oldTokens: number[] = [];
  readonly #newTokens: number[] = [];
  /** The steps of the atomic database that were committed after the promotion. */
  readonly #steps: number[] = [];
  /** The same for a space, and the versions that both sides have seen in it. */
  readonly #spaceSteps: number[] = [];
  readonly #versions: SeenVersions = new SeenVersions();
  /** What each program has of another space. That of the old side has keys which the promotion loses. */
  readonly #copies: SpaceCopy[] = [];
  /** What the quota had left after each add that it admitted after the promotion. */
  readonly #remainders: bigint[] = [];
  readonly #shop: Shop;
  /** The shop's orders after the promotion, and what the updates of one key have returned since. */
  readonly #orders: string[] = [];
  readonly #votes: number[] = [];
  readonly #loops: Promise<void>[] = [];
  readonly #followers: Client[] = [];
  #values = 0;
  #isStopped = false;

  constructor(cluster: SimCluster, fail: (text: string) => void) {
    this.#cluster = cluster;
    this.#random = cluster.world.random.fork('promoted load');
    this.#fail = fail;
    this.#shop = new Shop(this.#random, fail);
  }

  /** A program of the old side must reach no survivor from the cut on. */
  start(name: string, isOfOldSide: boolean): Client {
    const ports = this.#cluster.world.createPorts(name, true);
    const db = libraryClient(this.#cluster, ports, { connectTimeoutMs: 600_000 });
    if (!isOfOldSide) this.#followers.push(db);
    const copy = new SpaceCopy();
    this.#copies.push(copy);
    const repeat = async (act: (isLate: boolean) => Promise<void>): Promise<void> => {
      while (!this.#isStopped) {
        await act(!isOfOldSide && this.phase === 'promoted').catch(
          (error) => error instanceof MemDbError || this.#fail(`${error.stack}`),
        );
        await new Promise<void>((go) => ports.timers.start(this.#random.between(0, PAUSE_MS), go));
      }
    };
    this.#loops.push(
      repeat(() => this.#write(db, isOfOldSide)),
      repeat((isLate) => this.#compareAndSet(db, isLate)),
      repeat((isLate) => this.#step(db.database(ATOMIC), isLate ? this.#steps : [])),
      repeat(async (isLate) => {
        await this.#step(db.space(SPACE), isLate ? this.#spaceSteps : []);
        const { value, stamp } = await db.space(SPACE).getVersion('writer');
        const flaw = this.#versions.see(SPACE, stamp.counter, value);
        if (flaw !== undefined) this.#fail(`in a space, ${flaw}`);
      }),
      repeat(async () => {
        await db.space(FOLLOWED).set(`k${++this.#values}`, name);
        await copy.catchUp(db.space(FOLLOWED));
      }),
      repeat(async (isLate) => {
        const order = await this.#shop.serve(db.database(ATOMIC));
        if (order !== undefined && isLate) this.#orders.push(order);
      }),
      repeat(async (isLate) => {
        const vote = (): Promise<number> => db.json<number>().update('votes', (votes = 0) => votes + 1);
        const votes = await Promise.all([vote(), vote(), vote()]);
        if (isLate) this.#votes.push(...votes);
      }),
      repeat(async () => void (await db.range({ prefix: 'k' }).nextPage())),
      // A call that waits for a partition without a majority must not hold up those on others.
      repeat(async () => void db.cas(`spread${++this.#values}`, undefined, 'v').catch(() => {})),
      repeat(async (isLate) => {
        const { added, remaining } = await db.counter('quota').tryAdd(1n, { max: QUOTA });
        if (added && isLate) this.#remainders.push(remaining);
      }),
      repeat(async (isLate) => {
        const lock = await db.tryLock('lock', { leaseMs: 1000 });
        if (lock === undefined) return;
        if (isLate) this.#newTokens.push(lock.token);
        else if (isOfOldSide || this.phase === 'whole') this.#oldTokens.push(lock.token);
        await lock.release();
      }),
    );
    return db;
  }

  /** Has a node of the old side take writes of any keys. It forwards some into the cut, where they wait. */
  writeThrough(host: string): void {
    const { world } = this.#cluster;
    const client = new BareClient(world.createPorts(`forwarding-at-${host}`), { host, port: SIM_PORT });
    world.at(world.nowMs + 400, () => {
      for (let count = 0; count < 10 && client.ready && !client.closed; count++) {
        const key = `k${this.#writes.length}`;
        this.#writes.push({ key, kind: 'set', consistency: 'quorum', isOfOldSide: true, began: 'cut' });
        client.set(key, 'v', LEVEL.quorum, () => {}, 2000);
      }
    });
  }

  /** Whether the programs that reach the survivors know their newest epoch. */
  get haveFollowed(): boolean {
    return this.#followers.every(({ topology }) => topology?.epoch === this.#cluster.topology?.epoch);
  }

  /** Whether every kind of call has succeeded since the promotion. */
  get hasResumed(): boolean {
    const lists = [this.#newTokens, this.#steps, this.#spaceSteps, this.#orders, this.#votes];
    return lists.every(({ length }) => length > 0) && this.#calls.some(({ isLate, output }) => isLate && output);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #write(db: Client, isOfOldSide: boolean): Promise<void> {
    const kind = this.#random.pick(['set', 'set', 'delete', 'add'] as const);
    const consistency = this.#random.pick(['quorum', 'all'] as const);
    const write: Write = { key: `k${this.#writes.length}`, kind, consistency, isOfOldSide, began: this.phase };
    this.#writes.push(write);
    if (kind === 'add') await db.counter(write.key).add(1n, { consistency });
    else await db.set(write.key, 'v', { consistency });
    if (kind === 'delete') await db.delete(write.key, { consistency });
    write.epoch = this.#cluster.topology?.epoch;
  }

  async #compareAndSet(db: Client, isLate: boolean): Promise<void> {
    const { world } = this.#cluster;
    const key = this.#random.pick(REGISTERS);
    const readMs = world.nowMs;
    const expected = await db.get(key, { consistency: 'serial' });
    const [begun, next] = [world.nowMs, `v${++this.#values}`];
    if (isLate)
      this.#calls.push({
        key,
        isLate,
        input: { kind: 'get' },
        output: { kind: 'value', value: expected },
        begun: readMs,
        answered: begun,
      });
    const open: RegisterCall = {
      key,
      isLate,
      input: { kind: 'cas', expected, next },
      output: undefined,
      begun,
      answered: Number.POSITIVE_INFINITY,
    };
    const at = this.#calls.push(open) - 1;
    const { applied, actual } = await db.compareAndSet(key, { expected, next });
    if (isLate)
      this.#calls[at] = {
        ...open,
        output: { kind: 'compared', applied, actual: applied ? expected : actual },
        answered: world.nowMs,
      };
  }

  /** Every state that is proposed for these keys has the keys `step1` to `stepN`, and N in `last`. */
  async #step(keys: Keyspace, steps: number[]): Promise<void> {
    const step = await keys.transaction(async (tx) => {
      const next = Number((await tx.get('last')) ?? 0) + 1;
      tx.set('last', `${next}`);
      tx.set('writer', `v${++this.#values}`);
      tx.set(`step${next}`, 'x'.repeat(600));
      return next;
    });
    steps.push(step);
  }

  /** Reads all writes so far, before anti-entropy can hide a gap. Faults may make reads fail. */
  async checkEarly(db: Client, base: WireTopology, loss: Loss): Promise<void> {
    const checks = this.#writes.map((write) => this.#checkWrite(db, write, base, loss));
    await Promise.all(
      checks.map((check) => check.catch((error) => error instanceof MemDbError || Promise.reject(error))),
    );
  }

  /** `base` is the epoch from which the survivors were promoted. */
  async check(db: Client, base: WireTopology, loss: Loss): Promise<void> {
    await Promise.all(this.#writes.map((write) => this.#checkWrite(db, write, base, loss)));
    await this.#checkRange(db);
    await this.#checkSteps(db.database(ATOMIC), this.#steps);
    await this.#checkSteps(db.space(SPACE), this.#spaceSteps);
    for (const copy of this.#copies) {
      await copy.catchUp(db.space(FOLLOWED));
      const different = await copy.differenceFrom(db.space(FOLLOWED));
      if (different !== undefined)
        this.#fail(`a copy from before the promotion differs from its space in ${different}`);
    }
    await this.#shop.requireOrders(db.database(ATOMIC), this.#orders);
    const votes = Number(await db.get('votes'));
    if (new Set(this.#votes).size < this.#votes.length || Math.max(...this.#votes) > votes)
      this.#fail(`an update after the promotion is lost: ${this.#votes}, and the key has ${votes}`);
    for (const key of REGISTERS) this.#checkRegister(key);
    const [used, left] = [await db.counter('quota').get(), this.#remainders];
    if (used > QUOTA || new Set(left).size < left.length || left.some((remaining) => QUOTA - remaining > used))
      this.#fail(`the quota is at ${used}, and has had ${left} left since the promotion`);
    const [highest, lowest] = [Math.max(...this.#oldTokens), Math.min(...this.#newTokens)];
    if (highest >= lowest) this.#fail(`the old side has granted the token ${highest}, and the promoted one ${lowest}`);
  }

  async #checkWrite(db: Client, write: Write, base: WireTopology, { stranded, empty }: Loss): Promise<void> {
    const { key, kind, consistency, isOfOldSide, began, epoch } = write;
    const isThere = kind === 'add' ? (await db.counter(key).get()) !== 0n : (await db.get(key)) !== undefined;
    if (isOfOldSide && began !== 'whole') {
      if (isThere) this.#fail(`the survivors have taken a write of the old side: ${JSON.stringify(write)}`);
      return;
    }
    const hash = nameHash(kind === 'add' ? Namespace.counter : Namespace.key, Buffer.from(key), base.hashSeed);
    const isAtRisk = (consistency === 'all' ? empty : stranded).includes(partitionOfHash(hash, base.partitions));
    const isSafe = epoch !== undefined && (began === 'promoted' || (epoch <= base.epoch && !isAtRisk));
    if (isSafe && isThere === (kind === 'delete'))
      this.#fail(`an acknowledged write is lost: ${JSON.stringify(write)}`);
  }

  /** The trees and hints from before the promotion may hide nothing that a `get` finds. */
  async #checkRange(db: Client): Promise<void> {
    const read = await db.getMany(this.#writes.map(({ key }) => key).sort());
    const present = read.flatMap(({ key, value }) => (value === undefined ? [] : key));
    const listed: string[] = [];
    for await (const { key } of db.range({ prefix: 'k' })) listed.push(key);
    if (`${listed}` !== `${present}`) this.#fail(`a range has ${listed}, and reads find ${present}`);
  }

  async #checkSteps(database: Keyspace, steps: readonly number[]): Promise<void> {
    const last = Number(await database.get('last'));
    const keys = new Set<string>();
    for await (const key of database.keys({ prefix: 'step' })) keys.add(key);
    if (keys.size !== last || !keys.has(`step${last}`))
      this.#fail(`nobody has proposed a database with ${keys.size} of ${last} steps`);
    if (new Set(steps).size < steps.length || Math.max(...steps) > last)
      this.#fail(`a transaction after the promotion is lost: ${steps}, and the last step is ${last}`);
  }

  /** The history begins with any value that was seen. An earlier `cas` may take effect late, but only from its expected value. */
  #checkRegister(key: string): void {
    const calls = this.#calls.filter((call) => call.key === key);
    const seen = new Set(
      calls.flatMap(({ output }) =>
        output?.kind === 'value' ? [output.value] : output?.kind === 'compared' ? [output.actual] : [],
      ),
    );
    const history = calls.filter(
      ({ input, output }) => output !== undefined || (input.kind === 'cas' && seen.has(input.next)),
    );
    const explains = (value: string | undefined): boolean =>
      checkLinearizable({ ...registerModel, initial: { value } }, history) === 'linearizable';
    if (history.length > 0 && ![...seen].some(explains))
      this.#fail(`the history of ${key} after the promotion is not linearizable: ${JSON.stringify(history)}`);
  }
}
