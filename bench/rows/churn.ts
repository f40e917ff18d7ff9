import { readdirSync, statfsSync, statSync } from 'node:fs';
import { freemem, totalmem } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { chosen } from '../choices.js';
import { attempt, type Context, profileFolder } from '../context.js';
import { residentBytes } from '../cpu-time.js';
import type { Load } from '../generators/load.js';
import { type MemdbPeer, memdbMetric, withMemdb } from '../peers/memdb.js';
import { CHURN_CHOICES, CHURN_LOADS } from './churn-loads.js';
import { backRows, flatRows, type Sample, sampleTable } from './churn-samples.js';
import { pipelinesTo } from './pipelines.js';

const DEPTH = 16;
const SAMPLE_SECONDS = 5;
const REST_SECONDS = 120;
/** The report shows one sample in so many, and the last. */
const SHOWN_EVERY = 6;
const MIB = 2 ** 20;
/** Nodes that keep growing are stopped before the machine suffers. */
const FREE_MEMORY_PART_MIN = 0.2;
const FREE_DISK_BYTES_MIN = 2048 * MIB;

/** Keys that live for a second, as fast as three nodes take them: do memory and disk stay flat, and come back afterwards? */
export async function churnRows(context: Context): Promise<void> {
  const { children, options, notes, rows } = context;
  for (const name of chosen(options.choices, CHURN_CHOICES, 'loads')) {
    const title = `churn of ${name} keys`;
    const samples: Sample[] = [];
    await attempt(context, title, async () => {
      context.progress(title);
      const nodes = {
        durability: 'sync',
        nodes: 3,
        profileDirectory: profileFolder(context, `churn-${name}`),
      } as const;
      await withMemdb(children, nodes, (memdb) => churn(context, memdb, CHURN_LOADS[name], samples));
      const flat = flatRows(title, samples, options.minutes * 60);
      if (flat.length === 0)
        notes.push(`${title}: it takes --minutes 3 or more to tell whether memory and disk are flat`);
      rows.push(...flat, ...backRows(title, samples));
    });
    const shown = samples.filter((_, index) => index % SHOWN_EVERY === 0 || index === samples.length - 1);
    if (shown.length > 0) notes.push('', `${title}, MiB of each node:`, ...sampleTable(shown));
  }
}

/** Adds to `samples` as it goes, so that a run that fails still shows them. */
async function churn(context: Context, memdb: MemdbPeer, load: Load, samples: Sample[]): Promise<void> {
  const { generator, pids } = await pipelinesTo(context, memdb);
  const startMs = performance.now();
  const elapsed = (): number => (performance.now() - startMs) / 1000;
  let written = 0;
  const sample = async (): Promise<void> => {
    samples.push({ seconds: elapsed(), written, nodes: await Promise.all(pids.map((_, node) => heldBy(memdb, node))) });
    if (samples.length % SHOWN_EVERY === 1) context.progress(sampleTable(samples.slice(-1)).join('\n'));
  };
  const until = async (end: number, step: (seconds: number) => Promise<void>): Promise<void> => {
    for (let left = end - elapsed(); left > 0; left = end - elapsed()) {
      await step(Math.min(SAMPLE_SECONDS, left));
      await sample();
    }
  };
  await sample();
  await until(context.options.minutes * 60, async (seconds) => {
    requireRoom(context.children.directory);
    const run = await generator.measure({ kind: 'load', load, depth: DEPTH, seconds, serverPids: [] });
    written += run.operations;
  });
  await generator.stop();
  await until(elapsed() + REST_SECONDS, (seconds) => sleep(seconds * 1000));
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
