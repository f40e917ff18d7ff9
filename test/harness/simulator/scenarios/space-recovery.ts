import { type Client, MemDbError } from '@memdb/client';
import { parseUrl } from '@memdb/protocol';
import { RestorePart } from '../../../../src/backup/contents/restore-part.js';
import { History, type Target } from '../../../../src/backup/history/history.js';
import { withLocalBackup } from '../../../../src/backup/history/read-restore-point.js';
import { restoreBackup } from '../../../../src/backup/restore/restore-backup.js';
import { backUp } from '../../../../src/backup/take/back-up.js';
import { Applications, type WithUrls } from '../../../../src/provisioning/applications.js';
import { intercepted } from '../../support/intercepted-client.js';
import { MemoryBucket, memoryScratchFile } from '../../support/memory-store.js';
import { applicationClient, operatorOptions } from '../actors/client/application-access.js';
import { Program } from '../actors/client/program.js';
import { SpaceBooks } from '../actors/client/space-books.js';
import { promote, restoreIntoNewCluster } from '../actors/disasters.js';
import type { Caller, SpaceUse, SpaceUseKind } from '../actors/spaces/space-use.js';
import { BrokenPromises } from '../checks/broken-promise.js';
import { PageCheck } from '../checks/check-pages.js';
import { hasPins } from '../checks/check-spaces.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { resultOrError } from './client-run.js';
import { RedisRun } from './redis-run.js';

const FOUNDERS = ['n1', 'n2', 'n3'];
const INCIDENTS = ['outage', 'move', 'limit', 'tenant', 'restore'] as const;
type Incident = (typeof INCIDENTS)[number];
const [STEP_MS, SPREAD_MS, TIMEOUT_MS] = [15, 1500, 10_000];
const APPLICATION = { name: 'shop', memory: 4 * 2 ** 20, databases: 1 };
const [ARCHIVE, FILLER] = ['shop:archive', 'shop:filler'];
const VALUE_BYTES = 16_000;
/** A restore writes the first in one step, and builds the second under a staging key. */
const ARCHIVE_KEYS = [3, 90];

/** Ends a restore. */
class Killed extends Error {}

/**
 * `SpaceBooks` run in an application while a node is dead, partitions move, the application is full, one tenant is restored, and the
 * whole cluster is, in any order. A promotion comes last.
 */
export function simulateSpaceRecovery(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed, SpaceBooks, INCIDENTS).play(options, 'space-recovery', INCIDENTS.length + 1);
}

/**
 * Another use goes through one of those, which the seed chooses in turn. In the place of one tenant, all its spaces go back to a backup
 * that was taken amid its calls.
 */
export function recoveryOf(workload: string, Use: SpaceUseKind): (options: SimulateOptions) => Promise<RunReport> {
  return (options) => {
    const at = (options.seed + INCIDENTS.length) % (INCIDENTS.length + 1);
    return new Run(options.seed, Use, INCIDENTS.slice(at, at + 1)).play(options, workload, 1);
  };
}

class Run extends RedisRun {
  readonly #left: Incident[];
  readonly #Use: SpaceUseKind;
  readonly #archiveKeys: number;
  #access!: WithUrls;
  #use!: SpaceUse;
  #callers!: Caller[];

  constructor(seed: number, Use: SpaceUseKind, incidents: readonly Incident[]) {
    super(seed, 'space-recovery', () => ({ nodes: 4, initialMembers: FOUNDERS.length, valueBytesMax: 16 * 1024 }));
    this.#left = [...incidents];
    this.#Use = Use;
    this.#archiveKeys = ARCHIVE_KEYS[Use === SpaceBooks ? seed % ARCHIVE_KEYS.length : 0];
  }

  get #db(): Client {
    return this.#callers[0].db;
  }

  protected async prepare(): Promise<void> {
    const { cluster, ports } = this;
    const options = operatorOptions(cluster, ports, TIMEOUT_MS);
    this.#access = await this.settle(new Applications(options).create(APPLICATION.name, APPLICATION));
    await this.settle(options.client.close());
    const broken = { add: (text: string, key?: string) => this.fail(key === undefined ? text : `${key}: ${text}`) };
    const newProgram = (name: string): Program => this.#newProgram(name);
    this.#use = new this.#Use({ cluster, broken, options: { movesClocks: false }, newProgram }, 'shop:');
    if (this.#use instanceof SpaceBooks) this.#use.useTwins();
    this.#connect();
    for (let at = 0; at < this.#archiveKeys; at++)
      await this.settle(this.#db.space(ARCHIVE).set(`k${at}`, `${at}`.padEnd(VALUE_BYTES)));
  }

  #newProgram(name: string): Program {
    const { world, cluster } = this;
    const { keyId: id, secret } = parseUrl(this.#access.clientUrl);
    const journal = { note: (_key: unknown, text: () => string) => this.note(text()) };
    return new Program({ world, cluster, journal, workload: { begun: 0, done: 0, unknown: 0 } }, name, false, {
      id,
      secret,
    });
  }

  #connect(): void {
    this.#callers = [1, 2].map(() => ({
      db: applicationClient(this.cluster, this.ports, this.#access, { timeoutMs: 1500, keyPrefix: '' }),
      count: resultOrError,
      note: (_key, text) => this.note(text),
      sleep: (ms) => this.#sleep(ms),
    }));
    if (this.#Use !== SpaceBooks) this.#callers.push(this.#newProgram(`user-${this.world.nowMs}`));
  }

  protected async incident(): Promise<void> {
    const { cluster, random } = this;
    const kind = this.#left.length === 0 ? 'promotion' : this.#left.splice(random.below(this.#left.length), 1)[0];
    const name = random.pick(cluster.members);
    this.begin(kind, name);
    await this.#runDuring(this.#sleep(this.#Use === SpaceBooks ? 300 : 1500));
    if (kind === 'outage') await this.#runDuring(this.#outage(name));
    else if (kind === 'move') await this.#runDuring(this.#join());
    else if (kind === 'limit') await this.#runDuring(this.#fill());
    else if (kind === 'tenant' && this.#Use !== SpaceBooks) await this.#goBack();
    else if (kind === 'tenant') await this.#runDuring(this.#restoreTenant());
    else if (kind === 'restore') await this.#restore();
    else await this.#promote(name);
    const before = this.#use.commits;
    await this.#runDuring(this.#sleep(600));
    if (this.#use.commits === before) this.fail('no transaction has been committed since');
    await this.#judge();
  }

  async #outage(name: string): Promise<void> {
    const { cluster, random } = this;
    await this.#sleep(random.between(0, 300));
    cluster.crash(name, { powerLoss: random.chance(0.5) });
    await this.#sleep(random.pick([300, 2000]));
    cluster.start([name]);
    await this.#sleep(500);
  }

  async #join(): Promise<void> {
    const { cluster } = this;
    cluster.start(['n4']);
    while (cluster.topology?.nodes.length !== 4 || cluster.topology.pending !== undefined) await this.#sleep(20);
  }

  /** A space fills the application. It can be dropped then, and that makes room. */
  async #fill(): Promise<void> {
    const filler = this.#db.space(FILLER);
    const write = (at: number): Promise<unknown> => resultOrError(filler.set(`k${at}`, 'f'.repeat(VALUE_BYTES)));
    let error: unknown;
    for (let at = 0; at * VALUE_BYTES < 2 * APPLICATION.memory && error === undefined; at++) error = await write(at);
    if (!(error instanceof MemDbError && error.code === 'memory-full')) this.fail(`a full application says: ${error}`);
    await this.#sleep(600);
    await filler.drop();
    await this.#sleep(SPREAD_MS);
    if ((await write(0)) !== undefined) this.fail('a dropped space has not given its room back');
    await filler.drop();
  }

  /** Returns the operator's client, and what restores the keys with a prefix through it or a stand-in. */
  async #backUp() {
    const { cluster, ports } = this;
    const { client, pause } = operatorOptions(cluster, ports, TIMEOUT_MS);
    const nothing = (): void => {};
    const shared = {
      nowMs: () => ports.clock.wallMs(),
      pause,
      timeoutMs: TIMEOUT_MS,
      onProgress: nothing,
      onWarning: nothing,
    };
    const reading = { ...shared, run: '1', openSpool: memoryScratchFile };
    const target: Target = { name: 'bucket', store: new MemoryBucket().store() };
    await client.ready();
    await backUp({ ...reading, client, target });
    const history = await History.require(target);
    const manifest = await history.choose(undefined);
    const restore = (prefix: string, through: Client = client) =>
      restoreBackup(
        { manifest, open: (work) => withLocalBackup(history, manifest, reading, work) },
        { ...reading, client: through, part: new RestorePart({ prefix }), existing: 'merge' },
      );
    return { client, restore };
  }

  /** Followers keep their tokens and copies, and jobs that have finished since the backup run again. */
  async #goBack(): Promise<void> {
    const backup = this.#backUp();
    await this.#runDuring(backup.then(() => this.#sleep(500)));
    await this.#judge();
    const { client, restore } = await backup;
    await this.settle(Promise.all(this.#use.keys.map((name) => this.#db.space(name).drop())));
    const { shortfalls } = await this.settle(restore('shop:'));
    if (shortfalls.length > 0) this.fail(`the restore of the spaces says: ${shortfalls}`);
    await this.settle(client.close());
    this.#use.onRestored(true);
    await this.#judge();
  }

  /** The restore is killed at each of its steps in turn. A program finds the space whole or absent, and never an old version. */
  async #restoreTenant(): Promise<void> {
    const archive = this.#db.space(ARCHIVE);
    const { client, restore } = await this.#backUp();
    await archive.set('k0', 'spoilt');
    const spoilt = await archive.getVersion('k0');
    await archive.drop();
    const look = async (): Promise<void> => {
      const { keys } = await archive.size();
      if (keys !== 0 && keys !== this.#archiveKeys)
        this.fail(`a program finds ${keys} keys of a space that is being restored`);
    };
    for (let stepsMax = this.random.below(3); ; stepsMax += 1 + stepsMax) {
      let steps = 0;
      const killable = intercepted(client, () => (steps++ >= stepsMax ? Promise.reject(new Killed()) : look()));
      const result = await restore(ARCHIVE, killable).catch((error) =>
        error instanceof Killed ? undefined : Promise.reject(error),
      );
      await look();
      if (result === undefined) continue;
      if (result.shortfalls.length > 0) this.fail(`the restore of a space says: ${result.shortfalls}`);
      break;
    }
    const { stamp } = await archive.getVersion('k0');
    if (stamp.counter <= spoilt.stamp.counter) this.fail(`a restored key has the old version ${stamp.counter}`);
    await client.close();
  }

  /** Afterwards all replicas are in step. */
  async #rest(): Promise<void> {
    const resting = this.#use.rest?.();
    if (resting !== undefined) await this.settle(resting);
    await this.pass(SPREAD_MS);
  }

  async #restore(): Promise<void> {
    await this.#rest();
    for (const { db } of this.#callers) await this.settle(db.close());
    await restoreIntoNewCluster(this.cluster, this.ports, FOUNDERS);
    this.#use.onRestored(false);
    this.#connect();
    await this.#judge();
  }

  /** The survivors are in step, so nothing may be lost. */
  async #promote(first: string): Promise<void> {
    const { cluster, random } = this;
    await this.#rest();
    for (const name of [first, random.pick(cluster.members.filter((one) => one !== first))]) cluster.crash(name);
    const command = this.#sleep(3000).then(() => promote(cluster, this.ports));
    await this.#runDuring(command, 100);
    const { code, text } = await command;
    if (code !== 0) this.fail(`the promotion has failed: ${text}`);
  }

  async #runDuring(work: Promise<unknown>, stepMs: number = STEP_MS): Promise<void> {
    let isOver = false;
    const load = async (): Promise<void> => {
      const steps: Promise<void>[] = [];
      for (; !isOver; await this.#sleep(this.random.exponential(stepMs)))
        steps.push(this.#use.stage(this.random.pick(this.#callers)));
      await Promise.all(steps);
    };
    const ended = work.finally(() => {
      isOver = true;
    });
    await this.settle(Promise.all([ended, load()]));
  }

  async #judge(): Promise<void> {
    const { cluster, world } = this;
    await this.pass(SPREAD_MS);
    await this.settle(this.#db.ready());
    await this.settle(this.#use.judge(this.#callers[0]));
    const last = `${this.#archiveKeys - 1}`;
    const archive = this.#db.space(ARCHIVE);
    const [{ keys }, ...values] = await this.settle(
      Promise.all([archive.size(), archive.get('k0'), archive.get(`k${last}`)]),
    );
    if (`${[keys, ...values.map((value) => value?.trim())]}` !== `${[this.#archiveKeys, 0, last]}`)
      this.fail(`the archive has ${keys} keys, or other values`);
    const stores = () => cluster.members.flatMap((name) => (world.isRunning(name) && cluster.node(name).store) || []);
    await this.until(() => !hasPins(cluster) && !stores().some(({ pages }) => pages.hasPinnedOrUnfreedPages), 40_000);
    const broken = new BrokenPromises(world);
    for (const store of stores()) new PageCheck(broken).checkExact('a node', store, 'at rest');
    for (const text of [...broken.texts, ...cluster.fatalTexts()]) this.fail(text);
    this.stopIfBroken();
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.ports.timers.start(ms, resolve));
  }
}
