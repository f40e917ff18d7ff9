import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { chosen } from '../choices.js';
import { attempt, type Context, type Part } from '../context.js';
import { MemoryLimits } from '../control-groups.js';
import { Burst, encoded } from '../generators/burst.js';
import { commandFor, isReady, type MemdbPeer, memdbMetric, withMemdb } from '../peers/memdb.js';
import type { Child } from '../servers/child.js';
import { residentBytes } from '../usage.js';
import { type Churn, FullStore, planOf, STORES } from './full-store.js';

const MiB: number = 2 ** 20;
const CHOICES = { loads: STORES };
/** An atomic database has most to copy if its values lie in its buckets. */
const VALUE_BYTES: Readonly<Record<string, number>> = { plain: 1000, main: 1000, redis: 400 };
const NODES = [0, 1, 2];
const CATCH_UP_MS_MAX = 300_000;
/** The heaviest bursts of `overload` that keep a gigabyte in flight at most: connections, depth, and bytes of a value. */
const BURSTS = [
  [2000, 64, 100],
  [2000, 1, 1_000_000],
];
const BURST_KEYS = 20;

export const machines: Part = {
  about:
    'three full nodes in containers of --memory, amid a backup, a death, a new index of ranges and bursts; needs root',
  choices: CHOICES,
  async measure(context) {
    for (const store of chosen(context.options.choices, CHOICES, 'loads'))
      await attempt(context, `machines, ${store}`, () => new Trial(context, store).run());
  },
};

/** Fails if the kernel ends a node, or a write is refused for memory. */
class Trial {
  readonly #context: Context;
  readonly #store: string;
  readonly #running: Child[] = [];
  readonly #faults: string[] = [];

  constructor(context: Context, store: string) {
    this.#context = context;
    this.#store = store;
  }

  async run(): Promise<void> {
    const { children, options } = this.#context;
    const plan = planOf(options.memoryBytes, this.#store, VALUE_BYTES[this.#store]);
    const limits = new MemoryLimits(options.memoryBytes);
    const nodes = {
      durability: 'sync',
      nodes: NODES.length,
      profileDirectory: undefined,
      setUp: async () => NODES.map(() => ({ settings: plan.settings, environment: {} })),
      onLaunch: (index: number, child: Child) => {
        this.#running[index] = child;
        limits.add(child.pid);
      },
    } as const;
    await withMemdb(children, nodes, async (memdb) => {
      const store = await FullStore.open(memdb, plan);
      try {
        await this.#play(memdb, store);
      } finally {
        await store.close();
        await children.killAll();
      }
    }).finally(limits.lift);
    if (this.#faults.length !== 0) throw new Error(this.#faults.join('; '));
  }

  async #play(memdb: MemdbPeer, store: FullStore): Promise<void> {
    const { options } = this.#context;
    const phaseMs = 1000 * options.rounds * options.seconds;
    const phase = (name: string, work: () => Promise<unknown>, through = NODES): Promise<void> =>
      this.#report(memdb, name, () => store.churnDuring(work, through));
    await this.#report(memdb, 'filling', () => store.fill(1));
    await phase('overwrites', () => sleep(4 * phaseMs));
    for (const [connections, depth, bytes] of BURSTS) {
      const value = Buffer.alloc(bytes, 'v');
      const command = (number: number) =>
        number % 2 === 0 ? encoded('SET', `burst:${(number / 2) % BURST_KEYS}`, value) : encoded('GET', 'burst:0');
      const burst = await Burst.connect(store.doors, { database: 0, connections, depth, command });
      const endMs = performance.now() + phaseMs;
      await phase(`burst of ${connections} × ${depth} × ${bytes} bytes`, () =>
        burst.run(() => performance.now() > endMs),
      );
      if (burst.errors.size !== 0) this.#faults.push(`the burst had errors: ${burst.errorText}`);
    }
    this.#running[0].process.kill('SIGKILL');
    await this.#running[0].ended;
    const outageMs = 1000 * (options.warmSeconds ?? 30);
    await phase('a dead node and a backup', () => Promise.all([sleep(outageMs), this.#backUp(memdb)]), [1, 2]);
    await phase('catching up', () => this.#restart(memdb, 0).then(() => sleep(phaseMs)), [1, 2]);
    await phase('a new index', () => store.readRange());
  }

  async #backUp({ adminUrl }: MemdbPeer): Promise<void> {
    const directory = this.#context.children.makeDirectory('backup');
    await promisify(execFile)(commandFor(undefined)[0], ['backup', '--to', `${directory}/to`], {
      env: { ...process.env, MEMDB_URL: adminUrl },
    });
    rmSync(directory, { recursive: true });
  }

  /** Returns when the node serves, and gets the writes of the others as they happen. */
  async #restart(memdb: MemdbPeer, index: number): Promise<void> {
    const others = memdb.httpPorts.filter((_, at) => at !== index);
    const isLive = async (port: number): Promise<boolean> =>
      (await memdbMetric(port, 'memdb_peer_stream_live')) === others.length;
    const hasCaughtUp = async (): Promise<boolean> =>
      (await isReady(memdb.httpPorts[index])) && (await Promise.all(others.map(isLive))).every(Boolean);
    await memdb.launch(index).untilReady(hasCaughtUp, 250, CATCH_UP_MS_MAX);
  }

  async #report({ httpPorts }: MemdbPeer, name: string, work: () => Promise<Churn>): Promise<void> {
    const { notes, progress } = this.#context;
    const isRunning = ({ process }: Child): boolean => process.exitCode === null && process.signalCode === null;
    const wereRunning = new Set(this.#running.filter(isRunning));
    let peakBytes = 0;
    const timer = setInterval(() => {
      peakBytes = Math.max(peakBytes, ...this.#running.map(({ pid }) => residentBytes(pid) || 0));
    }, 100);
    const churn = await work().finally(() => clearInterval(timer));
    const ended = [...wereRunning].find((child) => !isRunning(child));
    if (ended !== undefined) throw new Error(`${ended.name} has ended during "${name}":\n${ended.tail()}`);
    const most = async (metric: string): Promise<number> => {
      const ports = httpPorts.filter((_, at) => isRunning(this.#running[at]));
      return Math.max(...(await Promise.all(ports.map((port) => memdbMetric(port, `memdb_${metric}`)))));
    };
    const [live, accounted] = [await most('live_bytes'), await most('accounted_bytes')];
    const mib = (bytes: number): number => Math.round(bytes / MiB);
    const line = `${this.#store}, ${name}: ${churn.text}; longest wait for memory so far ${Math.round(1000 * (await most('compaction_longest_wait_seconds')))} ms; ${mib(live)} MiB live, ${mib(accounted)} counted, ${mib(peakBytes)} resident at most`;
    notes.push(line);
    progress(line);
    if (churn.refusedForMemory !== 0)
      this.#faults.push(`${churn.refusedForMemory} writes were refused during "${name}"`);
  }
}
