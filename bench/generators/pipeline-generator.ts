import { startCpuMeter } from '../usage.js';
import { CommandTemplate } from './command-template.js';
import { Histogram } from './histogram.js';
import type { Job, LoadJob, RunResult } from './jobs.js';
import { nextRandom } from './key-space.js';
import { type Command, type Keys, OK, read, scriptLoad } from './load.js';
import { PipelineConnection } from './pipeline-connection.js';

/** A server that answers nothing for so long fails the job. */
const SILENCE_MS = 30_000;
const WAIT_FOR_DISKS: CommandTemplate = new CommandTemplate(read(['WAITAOF', '1', '1', '0'], { kind: 'synced' }));

/** Does one action after the other. */
interface Caller {
  commands: readonly CommandTemplate[];
  /** The index of the command that it sends next. */
  next: number;
  key: number;
}

/** What is left to do of a job, and what was done. */
interface Run {
  readonly job: LoadJob;
  /** The commands of each action, as often as its weight says. */
  readonly choices: readonly (readonly CommandTemplate[])[];
  readonly endMs: number;
  actionsLeft: number;
  commands: number;
  /** Of those, the ones that were answered before the end of the round. */
  answered: number;
  readonly latenciesMs: number[];
}

/** Runs loads of Redis commands. The first wrong reply fails the job. One job runs at a time. */
export class PipelineGenerator {
  private readonly password: string | undefined;
  private readonly keyAt: (index: number) => number;
  private readonly latency: Histogram = new Histogram();
  private readonly loadedScripts: Set<string> = new Set();
  private connections: PipelineConnection[] = [];
  private nextAction = 0;
  private random = 1;
  private failure: Error | undefined;
  private reject: (error: Error) => void = () => {};

  /** `keyAt` gives the number of a load's first, second, … key. */
  constructor(password: string | undefined, keyAt = (index: number): number => index) {
    this.keyAt = keyAt;
    this.password = password;
  }

  async run(job: Job): Promise<RunResult | undefined> {
    if (job.kind === 'disconnect') return void this.disconnect();
    if (this.failure !== undefined) throw this.failure;
    if (job.kind === 'load') return await this.runLoad(job);
    if (job.kind === 'select') return void (await this.sendOnAll(read(['SELECT', `${job.database}`], OK)));
    if (job.kind !== 'connect') throw new Error(`a generator of pipelines does not ${job.kind}`);
    this.connections = Array.from({ length: job.connections }, (_, index) => {
      return new PipelineConnection(job.ports[index % job.ports.length], (error) => this.fail(error));
    });
    const login = job.login ?? (this.password === undefined ? undefined : [this.password]);
    await this.sendOnAll(
      login === undefined ? read(['PING'], { kind: 'exact', text: '+PONG\r\n' }) : read(['AUTH', ...login], OK),
    );
    return undefined;
  }

  private async runLoad(job: LoadJob): Promise<RunResult> {
    for (const { script } of job.load.actions.flatMap(({ commands }) => commands)) {
      if (script === undefined || this.loadedScripts.has(script)) continue;
      await this.sendOnAll(scriptLoad(script));
      this.loadedScripts.add(script);
    }
    const choices = job.load.actions.flatMap(({ weight, commands }) => {
      return new Array<CommandTemplate[]>(weight).fill(commands.map((command) => new CommandTemplate(command)));
    });
    this.nextAction = job.firstAction ?? this.nextAction;
    this.latency.clear();
    const cpu = startCpuMeter(job.serverPids);
    const startMs = performance.now();
    const endMs = startMs + (job.seconds ?? Number.POSITIVE_INFINITY) * 1000;
    const run: Run = {
      job,
      choices,
      endMs,
      actionsLeft: job.actions ?? Number.POSITIVE_INFINITY,
      commands: 0,
      answered: 0,
      latenciesMs: [],
    };
    await this.onAll(
      (connection, done) => this.drive(connection, run, done),
      () => run.commands,
    );
    return {
      operations: job.countsLateReplies ? run.commands : run.answered,
      seconds: (Math.min(performance.now(), endMs) - startMs) / 1000,
      errors: 0,
      mismatches: 0,
      ...cpu(),
      latenciesMs: run.latenciesMs,
      latency: this.latency.percentiles(),
    };
  }

  /** Each pipeline holds the next command of each caller. Actions that have begun are completed. */
  private drive(connection: PipelineConnection, run: Run, done: () => void): void {
    const callers = Array.from({ length: run.job.depth }, (): Caller => ({ commands: [], next: 0, key: 0 }));
    let [sentMs, sent] = [0, 0];
    const send = (nowMs: number): void => {
      const before = run.commands;
      let hasWrite = false;
      for (const caller of callers) {
        if (caller.next === caller.commands.length) {
          if (nowMs >= run.endMs || run.actionsLeft === 0) continue;
          this.begin(caller, run);
        }
        const command = caller.commands[caller.next++];
        connection.add(command, caller.key);
        hasWrite ||= command.isWrite;
        run.commands++;
      }
      if (hasWrite && run.job.waitsForDisks === true) connection.add(WAIT_FOR_DISKS, 0);
      [sentMs, sent] = [nowMs, run.commands - before];
      if (sent === 0) done();
      else connection.send();
    };
    connection.onAnswered = () => {
      const nowMs = performance.now();
      this.latency.record(nowMs - sentMs);
      if (run.job.listsLatencies) run.latenciesMs.push(nowMs - sentMs);
      if (nowMs <= run.endMs) run.answered += sent;
      send(nowMs);
    };
    send(performance.now());
  }

  private begin(caller: Caller, run: Run): void {
    run.actionsLeft--;
    caller.commands = run.choices[this.below(run.choices.length)];
    caller.next = 0;
    caller.key = this.keyAt(this.keyOf(run.job.load.keys, this.nextAction++));
  }

  private keyOf(keys: Keys, action: number): number {
    switch (keys.order) {
      case 'fresh':
        return action;
      case 'uniform':
        return this.below(keys.count);
      case 'sliding':
        return Math.floor(action / keys.hits) + this.below(keys.count);
    }
  }

  private below(count: number): number {
    this.random = nextRandom(this.random);
    return Math.floor(((this.random >>> 0) / 2 ** 32) * count);
  }

  private async sendOnAll(command: Command): Promise<void> {
    const template = new CommandTemplate(command);
    await this.onAll((connection, done) => {
      connection.onAnswered = done;
      connection.add(template, 0);
      connection.send();
    });
  }

  /** Resolves when every connection is done. `progress` grows as long as the server answers. */
  private async onAll(
    start: (connection: PipelineConnection, done: () => void) => void,
    progress: () => number = () => 0,
  ): Promise<void> {
    let seen = 0;
    const watchdog = setInterval(() => {
      if (progress() === seen) this.fail(new Error(`no reply for ${SILENCE_MS / 1000} s`));
      seen = progress();
    }, SILENCE_MS);
    await new Promise<void>((resolve, reject) => {
      this.reject = reject;
      let left = this.connections.length;
      for (const connection of this.connections) start(connection, () => --left === 0 && resolve());
    }).finally(() => clearInterval(watchdog));
  }

  private fail(error: Error): void {
    this.failure ??= error;
    this.disconnect();
    this.reject(error);
  }

  private disconnect(): void {
    for (const connection of this.connections) connection.close();
    this.connections = [];
  }
}
