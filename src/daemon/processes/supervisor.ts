import { newNodeUuid, UUID_BYTES } from '@memdb/protocol';
import type { Address } from '../../config/address.js';
import type { MemDbConfig } from '../../config/config.js';
import type { LoadedConfig } from '../../config/load-config.js';
import {
  extraProcessNumbers,
  processDirectory,
  removeProcessDirectory,
} from '../../platform/disk/process-directories.js';
import type { HealthCallbacks } from '../../platform/network/http-health.js';
import { TcpListener } from '../../platform/network/tcp-listener.js';
import { onSignals } from '../../platform/process/own-process.js';
import type { TransferredSocket } from '../../platform/process/remote-calls.js';
import { SystemRandom } from '../../platform/process/system-random.js';
import { feedWatchdog, notifyReady } from '../../platform/service-manager.js';
import { JsonTelemetry } from '../../platform/telemetry/json-telemetry.js';
import { readIdentity } from '../../storage/recovery/identity-file.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { RestartBackoff } from '../../terminal/restart-backoff.js';
import type { StopRequest } from '../../terminal/stop-request.js';
import { CertificateWatch } from '../certificate-watch.js';
import { type LoadedEncryptionKeys, loadEncryptionKeys } from '../load-encryption-keys.js';
import { loadNodeTls } from '../node-tls.js';
import type { SharedPort } from '../node-transports.js';
import { planReload, type ReloadOutcome, tryReload } from '../reload.js';
import { onStopSignals, serveHealth } from '../server-controls.js';
import { listenError } from '../start-error.js';
import { configOfProcess, type ProcessAssignment } from './assignment.js';
import { serverHealth, withTimeout } from './server-health.js';
import { SupervisedProcess } from './supervised-process.js';

/**
 * Whether the server needs a supervisor: several processes are configured, or the count was lowered and the surplus
 * processes still have data to hand over.
 */
export function needsSupervisor({ node, storage }: MemDbConfig): boolean {
  return node.processes > 1 || (storage.durability !== 'none' && extraProcessNumbers(node.dataDir).length > 0);
}

/**
 * Runs the processes of one server (docs/design/membership.md#servers). It starts them, restarts those that die, and
 * owns the ports that they share. It holds no data, and no request passes through it.
 */
export class Supervisor {
  readonly #load: () => LoadedConfig;
  readonly #io: CliIo;
  readonly #telemetry: JsonTelemetry;
  readonly #stop: StopRequest;
  readonly #warnings: readonly string[];
  readonly #encryption: LoadedEncryptionKeys;
  /** The numbers of the processes whose data directory had a node identity when the supervisor started. */
  readonly #processesWithData: readonly number[];
  /**
   * The UUID of an existing node of this server, or a new UUID if there is none. New nodes copy the part of it that
   * identifies the server.
   */
  readonly #siblingUuid: string;
  /** The latest instance of each child process, by process number. */
  readonly #processes: Map<number, SupervisedProcess> = new Map();
  /** One promise for each group of processes that restart together. It resolves when the group has ended for good. */
  readonly #supervisions: Promise<void>[] = [];
  #config: MemDbConfig;
  #phase: 'starting' | 'running' | 'stopping' = 'starting';
  readonly #redisListeners: TcpListener[] = [];
  #onRedisPortOpen: () => void = () => {};
  readonly #redisPortOpened: Promise<void> = new Promise((resolve) => {
    this.#onRedisPortOpen = resolve;
  });
  #connections = 0;
  #lastReload: ReloadOutcome = { needRestart: [] };
  #certificateWatch: CertificateWatch | undefined;
  #hasServed = false;

  constructor(loaded: LoadedConfig, load: () => LoadedConfig, io: CliIo) {
    const { node, storage, log } = loaded.config;
    this.#load = load;
    this.#io = io;
    this.#config = loaded.config;
    this.#warnings = loaded.warnings;
    this.#encryption = loadEncryptionKeys(loaded.config, io);
    this.#telemetry = new JsonTelemetry({ level: log.level, format: log.format });
    const parts = storage.durability === 'none' ? [] : [1, ...extraProcessNumbers(node.dataDir)];
    const uuids = parts.map((number) => this.#readNodeUuidOfProcess(number));
    this.#processesWithData = parts.filter((_, at) => uuids[at] !== undefined);
    this.#siblingUuid = uuids.find((uuid) => uuid !== undefined) ?? freshUuid();
    onSignals(['SIGHUP'], () => this.#reload());
    this.#stop = onStopSignals(
      (cause) => this.#stopAllProcesses(cause),
      () => this.#signalAllProcesses('SIGKILL'),
    );
  }

  /** Resolves when all processes have ended for good. Throws if one of them cannot start. */
  async run(): Promise<ExitCode> {
    try {
      await this.#start();
    } catch (error) {
      this.#stop.request();
      throw error;
    } finally {
      await Promise.all(this.#supervisions);
      this.#certificateWatch?.stop();
      this.#telemetry.flush();
    }
    const ends = [...this.#processes.values()];
    // Processes that departed before a stop were logged then, and do not affect the exit code.
    const counted = this.#phase === 'stopping' ? ends.filter(({ departure }) => departure === undefined) : ends;
    const isWell = counted.every(({ hasExitedCleanly }) => hasExitedCleanly);
    this.#telemetry.log(isWell ? 'info' : 'error', 'stopped', { message: 'all processes have ended' });
    this.#telemetry.flush();
    if (isWell) return ExitCode.done;
    const isRemoved = counted.every(({ departure }) => departure !== undefined);
    return isRemoved && this.#config.storage.durability !== 'none' ? ExitCode.removed : ExitCode.failed;
  }

  async #start(): Promise<void> {
    const { node, storage, redis } = this.#config;
    const health = serverHealth({
      processes: () => this.#memberProcesses(),
      reason: () => (this.#phase === 'running' ? undefined : `the server is ${this.#phase}`),
      isFresh: this.#processesWithData.length === 0,
    });
    await this.#listenHttp(health);
    feedWatchdog(health.live);
    const configured = Array.from({ length: node.processes }, (_, index) => index + 1);
    // Without a log, a process restarts as a new node. The others could not refill it, nor admit it without the first
    // process, so all restart together.
    if (storage.durability === 'none') await this.#startProcessGroups([configured]);
    else {
      // New nodes are created only after the existing ones have shown that the directory is not locked and that the
      // server is still part of the cluster.
      await this.#startProcessGroups([...new Set([1, ...this.#processesWithData])].map((number) => [number]));
      const added = configured.filter((number) => !this.#processes.has(number));
      if (this.#processes.get(1)?.departure === undefined)
        await this.#startProcessGroups(added.map((number) => [number]));
    }
    if (this.#phase !== 'starting') return;
    if (redis.listen !== undefined) await this.#listenRedis('redis', redis.listen, 'redis.listen');
    if (redis.clusterListen !== undefined && !this.#isStopping())
      await this.#listenRedis('cluster', redis.clusterListen, 'redis.cluster_listen');
    if (this.#isStopping()) return;
    this.#onRedisPortOpen();
    this.#phase = 'running';
    notifyReady();
    this.#announceServing();
  }

  /**
   * Starts groups of processes and keeps them running; if one process dies, its whole group restarts. Resolves when all
   * have started.
   */
  async #startProcessGroups(groups: readonly (readonly number[])[]): Promise<void> {
    if (this.#isStopping()) return;
    const first = groups.map((group) => group.map((number) => this.#launchProcess(number)));
    this.#supervisions.push(...first.map((group) => this.#restartGroupOnExit(group)));
    const starts = first.flat().map(async (each) => {
      await each.started;
      const { failure, number } = each;
      if (failure === undefined || this.#isStopping()) return;
      // The process never requested to join. A leftover folder would start it even if `node.processes` is lowered.
      if (failure.code === 'cannot-listen' && !this.#processesWithData.includes(number))
        this.#removeProcessData(number);
      const where = failure.code === 'log-damaged' ? ` (${processDirectory(this.#config.node.dataDir, number)})` : '';
      throw new CliError(failure.code, ExitCode.failed, `process ${number}${where}: ${failure.message}`);
    });
    await Promise.all(starts);
  }

  async #restartGroupOnExit(first: readonly SupervisedProcess[]): Promise<void> {
    const pause = new RestartBackoff();
    for (let group = first; ;) {
      const dead = await this.#waitForGroupExit(group);
      if (dead === undefined || this.#isStopping() || (group === first && dead.failure !== undefined)) return;
      const why = dead.failure?.message ?? dead.departure?.message ?? `it ended (${await dead.ended})`;
      const paused = pause.wait((pauseMs) => {
        const message = `${why}; ${group.length > 1 ? 'all processes are' : 'it is'} started again in ${pauseMs / 1000} s`;
        this.#telemetry.log('error', 'process-died', { process: dead.number, pauseMs, message });
      });
      await Promise.race([paused, this.#stop.requested]);
      if (this.#isStopping()) return;
      const again = group.filter((each) => each === dead || each.departure === undefined);
      group = again.map(({ number }) => this.#launchProcess(number));
    }
  }

  /** Waits until a whole group has ended. If a process dies, stops the others and returns that process. */
  async #waitForGroupExit(group: readonly SupervisedProcess[]): Promise<SupervisedProcess | undefined> {
    let dead: SupervisedProcess | undefined;
    const ends = group.map(async (each) => {
      await each.ended;
      if (each.departure !== undefined && !this.#cleanUpDepartedProcess(each)) this.#announceServing();
      else if (dead === undefined && !this.#isStopping()) {
        dead = each;
        for (const other of group) other.signal('SIGTERM');
      }
    });
    await Promise.all(ends);
    return dead;
  }

  #launchProcess(number: number): SupervisedProcess {
    const launched = new SupervisedProcess({
      number,
      environment: this.#io.environment,
      assignment: () => this.#assignmentFor(number),
      drain: () => {
        this.#stopAllProcesses('an administrator asked');
        this.#stop.request();
      },
      whenRedisPortOpens: () => this.#redisPortOpened,
      shareScript: async (script) => {
        const others = this.#runningProcesses().filter((each) => each !== launched);
        await Promise.all(others.map(({ calls }) => withTimeout(calls.call('addScript', script))));
      },
      onLine: (line) => this.#telemetry.forwardLogLine(line),
      onServing: () => this.#announceServing(),
    });
    this.#processes.set(number, launched);
    return launched;
  }

  #assignmentFor(process: number): ProcessAssignment {
    const config = this.#config;
    const part = { sibling: this.#siblingUuid, process, processes: config.node.processes };
    return {
      lastReload: this.#lastReload,
      config: configOfProcess(config, process, this.#processesWithData),
      part,
      encryption: this.#encryption,
      warnings: this.#warnings,
    };
  }

  /**
   * Removes the folder of a process that has left the cluster. Returns true if a new process must replace it, which
   * happens when `node.processes` was raised again while it was leaving.
   */
  #cleanUpDepartedProcess({ number, departure }: SupervisedProcess): boolean {
    if (departure?.isEmpty !== true || !this.#removeProcessData(number)) return false;
    return departure.isOrderly && departure.serverStays && number <= this.#config.node.processes;
  }

  /**
   * Removes the data directory of a process, and returns whether it did. The directory of process 1 is never removed,
   * so that a server that has left the cluster cannot rejoin.
   */
  #removeProcessData(process: number): boolean {
    const { node, storage } = this.#config;
    if (process === 1 || storage.durability === 'none') return false;
    const directory = processDirectory(node.dataDir, process);
    try {
      removeProcessDirectory(node.dataDir, process);
      this.#telemetry.log('info', 'part-removed', { process, directory });
      return true;
    } catch (error) {
      const message = `${directory} holds no data any more; remove it by hand (${String(error)})`;
      this.#telemetry.log('warn', 'part-kept', { process, message });
      return false;
    }
  }

  #announceServing(): void {
    const members = this.#memberProcesses();
    const isServing = members.length > 0 && members.every(({ phase }) => phase === 'serving');
    if (this.#hasServed || this.#phase !== 'running' || !isServing) return;
    this.#hasServed = true;
    this.#telemetry.log('info', 'serving', { processes: members.length });
  }

  #reload(): void {
    this.#lastReload = tryReload(this.#telemetry, 'SIGHUP', () => {
      const plan = planReload(this.#config, this.#load().config);
      this.#config = plan.config;
      this.#telemetry.setLevel(plan.config.log.level);
      return plan;
    });
    for (const { number, calls } of this.#memberProcesses()) void calls.call('reload', this.#assignmentFor(number));
  }

  #stopAllProcesses(cause: string): void {
    if (this.#isStopping()) return;
    this.#phase = 'stopping';
    if (cause !== 'internal') this.#telemetry.log('info', 'stopping', { message: `${cause}: ending all processes` });
    for (const listener of this.#redisListeners) listener.close();
    // Processes forward Redis commands to each other, so none may end while another still waits for an answer.
    const finished = this.#runningProcesses().map(({ calls }) => withTimeout(calls.call('finishRedis', undefined)));
    void Promise.all(finished).then(() => this.#signalAllProcesses('SIGTERM'));
  }

  #signalAllProcesses(name: 'SIGTERM' | 'SIGKILL'): void {
    for (const each of this.#processes.values()) each.signal(name);
  }

  async #listenHttp(health: HealthCallbacks): Promise<void> {
    const { http } = this.#config.node;
    if (http === undefined) return;
    const tls = loadNodeTls(this.#config, this.#io);
    if (tls?.acceptsPlain === false)
      this.#certificateWatch = new CertificateWatch(tls.credentials, tls.files, this.#io, this.#telemetry);
    await serveHealth(http, health, this.#telemetry, tls, '--http');
  }

  #listenRedis(port: SharedPort, address: Address, setting: string): Promise<void> {
    return new Promise((resolve, reject) => {
      const listener = new TcpListener(address, {
        accepted: (socket) => this.#dispatchRedisConnection(port, socket),
        acceptFailed: ({ message }) => this.#telemetry.log('warn', 'accept-failed', { message }),
        ready: (error) => (error === undefined ? resolve() : reject(listenError(address, setting, error))),
      });
      this.#redisListeners.push(listener);
    });
  }

  /**
   * Passes a Redis client's connection to a child process, round robin. A process that is not serving yet, or is
   * leaving, gets connections only if no other can.
   */
  #dispatchRedisConnection(port: SharedPort, socket: TransferredSocket): void {
    const running = this.#runningProcesses();
    const serving = running.filter(({ number, phase }) => phase === 'serving' && number <= this.#config.node.processes);
    const takers = serving.length > 0 ? serving : running;
    if (takers.length === 0) socket.destroy();
    else void takers[this.#connections++ % takers.length].calls.call('accept', port, socket);
  }

  /** The processes that are members of the cluster or are joining. */
  #memberProcesses(): SupervisedProcess[] {
    const members = [...this.#processes.values()].filter(({ departure }) => departure === undefined);
    return members.sort((a, b) => a.number - b.number);
  }

  #runningProcesses(): SupervisedProcess[] {
    return this.#memberProcesses().filter(({ phase }) => phase === 'started' || phase === 'serving');
  }

  #isStopping(): boolean {
    return this.#phase === 'stopping';
  }

  #readNodeUuidOfProcess(process: number): string | undefined {
    const directory = processDirectory(this.#config.node.dataDir, process);
    try {
      return readIdentity(this.#io.openDirectory(directory))?.uuid;
    } catch (error) {
      throw new CliError('node-failed', ExitCode.failed, `${directory}: ${messageOf(error)}`, error);
    }
  }
}

function freshUuid(): string {
  const random = new Uint8Array(UUID_BYTES);
  new SystemRandom().fill(random);
  return newNodeUuid(random);
}
