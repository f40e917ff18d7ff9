import { type Client, MemDbError } from '@memdb/client';
import type { ApplicationsReport } from '@memdb/protocol';
import { History, type Target } from '../../../../src/backup/history/history.js';
import { withLocalBackup } from '../../../../src/backup/history/read-restore-point.js';
import { restoreBackup } from '../../../../src/backup/restore/restore-backup.js';
import { backUp } from '../../../../src/backup/take/back-up.js';
import { registerCompare } from '../../../../src/cli/commands/compare.js';
import { registerExport } from '../../../../src/cli/commands/export.js';
import { registerImport } from '../../../../src/cli/commands/import.js';
import { raiseStamps } from '../../../../src/migrate/target/raise-stamps.js';
import { Applications, type WithUrls } from '../../../../src/provisioning/applications.js';
import { CliError } from '../../../../src/terminal/cli-error.js';
import { MemoryBucket, memoryScratchFile } from '../../support/memory-store.js';
import { applicationClient, operatorOptions } from '../actors/client/application-access.js';
import { CopiedApplication } from '../actors/client/copied-application.js';
import { runCommand } from '../actors/command-line.js';
import { FaultPlan } from '../faults/fault-plan.js';
import { injectFaults } from '../faults/inject-faults.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { type SimPorts, SimWorld } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';

const TIMEOUT_MS = 10_000;
const RUNS_MAX = 12;
/** The share of its limit that the original would take. */
const FILLED_SHARE = 0.8;

/**
 * An application is taken to another cluster, by export and import or by backup and restore. The copy is written amid faults or a
 * join, or with a node dead, and its runs are killed and repeated. It must fit into a limit near the size of the original, answer
 * as that does, have balanced books, and give out higher fencing tokens.
 */
export function simulateCopies(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'copies', 1);
}

/** A cluster of three members in a world of its own, and its operator. */
class Site {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly ports: SimPorts;
  /** The machines that no fault may start. */
  readonly off: Set<string> = new Set(['n4']);
  /** The file that an export writes, and an import reads. */
  file: Uint8Array[] = [];
  /** The client of the latest command. Closing it kills that command. */
  client: Client | undefined;

  constructor(world: SimWorld) {
    this.world = world;
    this.cluster = new SimCluster(world, {
      ...{ nodes: 4, initialMembers: 3, hasOneOrder: true, awaits: true, hasUsualFuel: true },
      isRetired: (name) => this.off.has(name),
      isExpectedEnd: FaultPlan.isExpectedEnd,
      isExpectedRefusal: FaultPlan.isExpectedRefusal,
    });
    this.cluster.hasSlowThreads = false;
    this.ports = world.createPorts('operator', true);
    this.cluster.start();
    this.cluster.awaitReady(['n1', 'n2', 'n3']);
    world.chains++;
  }

  settle<Result>(promise: Promise<Result>): Promise<Result> {
    return this.world.settle(promise, this.world.nowMs + 300_000);
  }

  async asAdmin<Result>(work: (client: Client, applications: Applications) => Promise<Result>): Promise<Result> {
    const options = operatorOptions(this.cluster, this.ports, TIMEOUT_MS);
    this.client = options.client;
    try {
      await options.client.ready();
      return await work(options.client, new Applications(options));
    } finally {
      await options.client.close();
    }
  }

  connect(access: WithUrls): Client {
    return applicationClient(this.cluster, this.ports, access, { timeoutMs: TIMEOUT_MS, connectTimeoutMs: TIMEOUT_MS });
  }

  memdb(access: WithUrls, ...words: string[]): Promise<{ code: number; text: string }> {
    const { file } = this;
    const connect = async (): Promise<Client> => {
      const client = this.connect(access);
      this.client = client;
      await client.ready();
      return client;
    };
    return runCommand(this.ports, connect, [registerExport, registerImport, registerCompare], words, {
      environment: { MEMDB_URL: access.clientUrl },
      nowMs: this.options.nowMs,
      isFile: () => true,
      async *readChunks() {
        yield* file;
      },
      ...(words[0] === 'export' && { writeOutput: (data) => void file.push(Buffer.from(data)) }),
    });
  }

  get options() {
    return {
      ...{ timeoutMs: TIMEOUT_MS, run: '1', openSpool: memoryScratchFile, onProgress: () => {}, onWarning: () => {} },
      nowMs: () => this.ports.clock.wallMs(),
      pause: (ms: number) => new Promise<void>((resolve) => this.ports.timers.start(ms, resolve)),
    };
  }

  async usedBytes(): Promise<number> {
    await this.options.pause(3000);
    const { applications } = await this.asAdmin((client) => client.admin.status());
    return (applications as ApplicationsReport).usedBytes.shop;
  }
}

class Run extends ClientRun {
  readonly #isRestore: boolean = this.world.seed % 2 === 0;
  readonly #application = new CopiedApplication(this.random, (text) => this.fail(text));
  readonly #backups: Target = { name: 'bucket', store: new MemoryBucket().store() };
  readonly #site = new Site(this.world);
  #original!: { access: WithUrls; usedBytes: number; orders: string[]; answers: string[]; token: number };

  constructor(seed: number) {
    super(seed, 'copies');
  }

  protected async prepare(): Promise<void> {
    const home = new Site(new SimWorld(this.random.below(2 ** 30)));
    await home.settle(this.#leave(home));
    this.#site.file = home.file;
    for (const text of home.cluster.fatalTexts()) this.fail(text);
  }

  /** A backup is taken while the shop trades. The original gives out tokens after that. */
  async #leave(home: Site): Promise<void> {
    const application = this.#application;
    const access = await home.asAdmin((_, all) => all.create('shop', { memory: '1MiB', databases: 2 }));
    const db = home.connect(access);
    await application.fill(db);
    await application.trade(db, 10);
    const usedBytes = await home.usedBytes();
    const orders = [...application.orders];
    if (this.random.chance(0.3)) {
      this.begin('dead-node-at-home');
      home.cluster.crash(this.random.pick(home.cluster.members));
      await home.options.pause(5000);
    }
    if (this.#isRestore) {
      const backup = home.asAdmin((client) => backUp({ ...home.options, client, target: this.#backups }));
      await Promise.all([backup, application.trade(db, 10)]);
    } else this.#require(await home.memdb(access, 'export'));
    const answers = await application.answers(db);
    // As after a month of heavy use.
    await raiseStamps(db, { clusterId: 'none', stamp: db.session.token + 2 ** 38 }, TIMEOUT_MS);
    this.#original = { access, usedBytes, orders, answers, token: await application.takeToken(db) };
  }

  protected async incident(): Promise<void> {
    const site = this.#site;
    const memory = Math.ceil(this.#original.usedBytes / FILLED_SHARE);
    const access = this.#isRestore
      ? this.#original.access
      : await site.settle(site.asAdmin((_, all) => all.create('shop', { memory, databases: 2 })));
    const trouble = this.random.pick(['kills', 'faults', 'crash', 'dead-node', 'join'] as const);
    this.begin(`${this.#isRestore ? 'restore' : 'import'}-with-${trouble}`);
    const calmFromMs = await this.#cause(trouble);
    await site.settle(this.#copy(access, calmFromMs <= this.world.nowMs, calmFromMs));
    await this.pass(Math.max(0, calmFromMs - this.world.nowMs));
    if (trouble === 'dead-node') site.cluster.start(site.cluster.members.filter((name) => !this.world.isRunning(name)));
    await this.pass(3000);
    if (!this.#isRestore && this.random.chance(0.5)) {
      this.begin('second-import');
      this.#require(await site.settle(site.memdb(access, 'import', 'shop.jsonl')));
    }
    await site.settle(this.#judge(access));
    for (const text of site.cluster.fatalTexts()) this.fail(text);
  }

  /** Returns the time from which a run must succeed. */
  async #cause(trouble: string): Promise<number> {
    const { world, random } = this;
    const { cluster, off } = this.#site;
    if (trouble === 'faults') {
      const untilMs = world.nowMs + 6000;
      this.note(`${injectFaults(cluster, 3, untilMs, 150)}`);
      await this.pass(random.between(0, 2000));
      return untilMs + 10_000;
    }
    if (trouble === 'crash') {
      const name = random.pick(cluster.members);
      world.at(this.#momentOfRun(), () => cluster.crash(name, { powerLoss: false, machineDown: random.chance(0.5) }));
      world.at(world.nowMs + 15_000, () => cluster.start([name]));
      return world.nowMs + 18_000;
    }
    if (trouble === 'dead-node') {
      cluster.crash(random.pick(cluster.members));
      await this.pass(5000);
    }
    if (trouble === 'join' && off.delete('n4')) cluster.start(['n4']);
    return world.nowMs;
  }

  #momentOfRun(): number {
    return this.world.nowMs + this.random.between(0, this.random.pick([15, 40, 100]));
  }

  /** The operator repeats a killed run at once, and a failed one when all nodes run. */
  async #copy(access: WithUrls, kills: boolean, calmFromMs: number): Promise<void> {
    const { world, random } = this;
    const site = this.#site;
    for (let run = 0; run < RUNS_MAX; run++) {
      let [isKilled, isOver] = [false, false];
      const isCalm = world.nowMs >= calmFromMs;
      if (kills && run < 3 && random.chance(0.7))
        world.at(this.#momentOfRun(), () => {
          isKilled = !isOver;
          if (isKilled) void site.client?.close();
        });
      const problem = await (this.#isRestore ? this.#restore(run) : this.#import(access));
      isOver = true;
      if (problem === undefined) return this.note('the run has succeeded');
      this.begin(isKilled ? 'killed-run' : 'failed-run', problem);
      if (isCalm && !isKilled) throw new Error(`an undisturbed run fails: ${problem}`);
      if (!isKilled) await site.options.pause(Math.max(0, calmFromMs - world.nowMs));
      for (const torn of await site.asAdmin((client) => this.#application.tornSpaces(client, 'shop:')))
        this.fail(`an interrupted run has left the space ${torn}`);
    }
    throw new Error('no run succeeds');
  }

  /** Returns why it has failed. */
  async #import(access: WithUrls): Promise<string | undefined> {
    const { code, text } = await this.#site.memdb(access, 'import', 'shop.jsonl');
    return code === 0 ? undefined : text;
  }

  async #restore(run: number): Promise<string | undefined> {
    const { options } = this.#site;
    const history = await History.require(this.#backups);
    const manifest = await history.choose(undefined);
    const existing = run === 0 ? 'refuse' : 'merge';
    try {
      const { shortfalls } = await this.#site.asAdmin((client) =>
        restoreBackup(
          { manifest, open: (work) => withLocalBackup(history, manifest, options, work) },
          { ...options, client, existing, keepsSecrets: true },
        ),
      );
      return shortfalls.join('; ') || undefined;
    } catch (error) {
      if (error instanceof CliError || error instanceof MemDbError) return error.message;
      throw error;
    }
  }

  async #judge(access: WithUrls): Promise<void> {
    const [site, application, original] = [this.#site, this.#application, this.#original];
    const db = site.connect(access);
    if (!this.#isRestore) this.#require(await site.memdb(access, 'compare', 'shop.jsonl'));
    const usedBytes = await site.usedBytes();
    if (usedBytes > 1.15 * original.usedBytes) this.fail(`${original.usedBytes} bytes have become ${usedBytes}`);
    const token = await application.takeToken(db);
    if (token <= original.token)
      this.fail(`the original has granted the token ${original.token}, and the copy ${token}`);
    for (const [at, answer] of (await application.answers(db)).entries())
      if (answer !== original.answers[at]) this.fail(`the copy says "${answer}", not "${original.answers[at]}"`);
    application.orders.length = 0;
    await application.trade(db, 5);
    await application.shop.requireOrders(db.atomic(), [...original.orders, ...application.orders]);
  }

  #require({ code, text }: { code: number; text: string }): void {
    if (code !== 0) this.fail(`a command exits with ${code}: ${text}`);
  }
}
