import { statfsSync } from 'node:fs';
import { freemem, totalmem } from 'node:os';
import type { Context } from '../context.js';
import { type MemdbPeer, memdbMetric } from '../peers/memdb.js';
import { aligned } from '../report.js';
import { diskBytes, residentBytes } from '../usage.js';
import { atMost, type Row, rowOfFigures } from './row.js';

const MEASURES = ['accounted', 'resident', 'disk'] as const;
type Measure = (typeof MEASURES)[number];

/** Memory and disk may grow for so long. */
const SETTLED_SECONDS = 120;
/** Less load after that cannot show whether they still grow. */
const JUDGED_SECONDS_MIN = 60;
const SAMPLE_SECONDS = 5;
/** The report shows one sample in so many. */
const SHOWN_EVERY = 6;
const MIB = 2 ** 20;

/** What the nodes hold at one time. */
export interface Sample {
  /** Since the load began. */
  readonly seconds: number;
  /** Operations until then. */
  readonly written: number;
  /** In MiB, by node: what `storage.max_memory` counts, what the kernel counts, and the files. */
  readonly nodes: readonly Readonly<Record<Measure, number>>[];
}

/** Do memory and disk stay flat for `--minutes`? `load` works for some seconds, and returns its operations. */
export async function steadyRows(
  { children, options, notes, rows }: Context,
  title: string,
  memdb: MemdbPeer,
  load: (seconds: number) => Promise<number>,
): Promise<void> {
  const samples: Sample[] = [];
  const startMs = performance.now();
  for (let [seconds, written] = [0, 0]; seconds < options.minutes * 60;) {
    requireRoom(children.directory);
    written += await load(SAMPLE_SECONDS);
    seconds = (performance.now() - startMs) / 1000;
    const nodes = memdb.pids.map(async (pid, node) => ({
      accounted: (await memdbMetric(memdb.httpPorts[node], 'memdb_accounted_bytes')) / MIB,
      resident: residentBytes(pid) / MIB,
      disk: diskBytes(memdb.dataDirectories[node]) / MIB,
    }));
    samples.push({ seconds, written, nodes: await Promise.all(nodes) });
  }
  notes.push('', `${title}, MiB of each node:`, ...sampleTable(samples.filter((_, at) => at % SHOWN_EVERY === 0)));
  if (samples.at(-1)?.written === 0) throw new Error('the load has done nothing');
  const flat = flatRows(title, samples, options.minutes * 60);
  if (flat.length === 0) notes.push('it takes --minutes 3 or more to tell whether memory and disk are flat');
  rows.push(...flat);
}

/** Nodes that keep growing are stopped before the machine suffers. */
function requireRoom(directory: string): void {
  const { bavail, bsize } = statfsSync(directory);
  if (freemem() < totalmem() / 5) throw new Error('stopped, since the machine is short of memory');
  if (bavail * bsize < 2048 * MIB) throw new Error(`stopped, since the disk of ${directory} is nearly full`);
}

function sampleTable(samples: readonly Sample[]): string[] {
  const head = samples[0].nodes.flatMap((_, node) => MEASURES.map((measure) => `${measure} ${node + 1}`));
  const lines = samples.map(({ seconds, written, nodes }) => [
    seconds.toFixed(0),
    written.toLocaleString('en'),
    ...nodes.flatMap((node) => MEASURES.map((measure) => node[measure].toFixed(0))),
  ]);
  return aligned([['second', 'operations', ...head], ...lines]);
}

/**
 * Whether the nodes stopped growing: the peak in the last quarter of the time after the second minute, over that in the first
 * quarter, of the node that grew most. No rows if the load was too short.
 */
export function flatRows(title: string, samples: readonly Sample[], loadSeconds: number): Row[] {
  if (loadSeconds < SETTLED_SECONDS + JUDGED_SECONDS_MIN) return [];
  const quarter = (loadSeconds - SETTLED_SECONDS) / 4;
  const from = (start: number): Sample[] =>
    samples.filter(({ seconds }) => seconds >= start && seconds <= start + quarter);
  const [early, late] = [from(SETTLED_SECONDS), from(loadSeconds - quarter)];
  return MEASURES.map((measure) => {
    const peak = (period: readonly Sample[], node: number): number =>
      Math.max(...period.map(({ nodes }) => nodes[node][measure]));
    return late[0].nodes
      .map((_, node) =>
        rowOfFigures(
          `${title}: ${measure} is flat`,
          'MiB',
          'after minute 2',
          peak(late, node),
          peak(early, node),
          atMost(1.1),
        ),
      )
      .reduce((worst, row) => (row.ratio.median > worst.ratio.median ? row : worst));
  });
}
