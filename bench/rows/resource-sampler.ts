import { readdirSync, statfsSync, statSync } from 'node:fs';
import { freemem, totalmem } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Context } from '../context.js';
import { residentBytes } from '../cpu-time.js';
import { type MemdbPeer, memdbMetric } from '../peers/memdb.js';
import { backRows, flatRows, type Sample, sampleTable } from './churn-samples.js';

const SAMPLE_SECONDS = 5;
const REST_SECONDS = 120;
/** The report shows one sample in so many, and the last. */
const SHOWN_EVERY = 6;
const MIB = 2 ** 20;
/** Nodes that keep growing are stopped before the machine suffers. */
const FREE_MEMORY_PART_MIN = 0.2;
const FREE_DISK_BYTES_MIN = 2048 * MIB;

/** Samples the memory and disk of nodes during a long load, and adds the rows that judge them. */
export class ResourceSampler {
  private readonly context: Context;
  private readonly title: string;
  private readonly counted: string;
  private readonly samples: Sample[] = [];
  private startMs = 0;
  private written = 0;

  /** `counted` says what the operations of the load are. */
  constructor(context: Context, title: string, counted: string) {
    this.context = context;
    this.title = title;
    this.counted = counted;
  }

  /** Do memory and disk stay flat for `--minutes`? `load` works for some seconds, and returns its operations. */
  async underLoad(memdb: MemdbPeer, load: (seconds: number) => Promise<number>): Promise<void> {
    const { children, options, notes, rows } = this.context;
    this.startMs = performance.now();
    await this.sample(memdb);
    await this.sampleUntil(memdb, options.minutes * 60, async (seconds) => {
      requireRoom(children.directory);
      this.written += await load(seconds);
    });
    const flat = flatRows(this.title, this.samples, options.minutes * 60);
    if (flat.length === 0)
      notes.push(`${this.title}: it takes --minutes 3 or more to tell whether memory and disk are flat`);
    rows.push(...flat);
  }

  /** Do they come back after the load? */
  async atRest(memdb: MemdbPeer): Promise<void> {
    await this.sampleUntil(memdb, this.elapsed() + REST_SECONDS, (seconds) => sleep(seconds * 1000));
    this.context.rows.push(...backRows(this.title, this.samples));
  }

  /** Adds the table of samples to the report, also of a run that failed. */
  noteSamples(): void {
    const shown = this.samples.filter((_, index) => index % SHOWN_EVERY === 0 || index === this.samples.length - 1);
    if (shown.length > 0)
      this.context.notes.push('', `${this.title}, MiB of each node:`, ...sampleTable(shown, this.counted));
  }

  private elapsed(): number {
    return (performance.now() - this.startMs) / 1000;
  }

  private async sampleUntil(memdb: MemdbPeer, end: number, step: (seconds: number) => Promise<void>): Promise<void> {
    for (let left = end - this.elapsed(); left > 0; left = end - this.elapsed()) {
      await step(Math.min(SAMPLE_SECONDS, left));
      await this.sample(memdb);
    }
  }

  private async sample(memdb: MemdbPeer): Promise<void> {
    const { samples, written } = this;
    const seconds = this.elapsed();
    samples.push({ seconds, written, nodes: await Promise.all(memdb.pids.map((_, node) => heldBy(memdb, node))) });
    if (samples.length % SHOWN_EVERY === 1)
      this.context.progress(sampleTable(samples.slice(-1), this.counted).join('\n'));
  }
}

async function heldBy({ httpPorts, pids, dataDirectories }: MemdbPeer, node: number): Promise<Sample['nodes'][number]> {
  return {
    accounted: (await memdbMetric(httpPorts[node], 'memdb_accounted_bytes')) / MIB,
    resident: residentBytes(pids[node]) / MIB,
    disk: diskBytes(dataDirectories[node]) / MIB,
  };
}

/** The blocks of all files, as `du` counts them. A file may be gone by the time it is looked at. */
function diskBytes(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0)
    .reduce((sum, blocks) => sum + blocks * 512, 0);
}

function requireRoom(directory: string): void {
  const { bavail, bsize } = statfsSync(directory);
  if (freemem() < FREE_MEMORY_PART_MIN * totalmem()) throw new Error('stopped, since the machine is short of memory');
  if (bavail * bsize < FREE_DISK_BYTES_MIN) throw new Error(`stopped, since the disk of ${directory} is nearly full`);
}
