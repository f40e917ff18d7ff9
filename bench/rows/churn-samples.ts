import { aligned } from '../report.js';
import { bounded, type Row, rowOfFigures, type Targets } from './row.js';
import { TARGETS } from './targets.js';

const MEASURES = ['accounted', 'resident', 'disk'] as const;
type Measure = (typeof MEASURES)[number];

/** Memory and disk may grow for so long. */
const SETTLED_SECONDS = 120;
/** Less load after that cannot show whether they still grow. */
const JUDGED_SECONDS_MIN = 60;

/** What the nodes hold at one time. */
export interface Sample {
  /** Since the load began. */
  readonly seconds: number;
  /** Operations until then. */
  readonly written: number;
  /** In MiB, by node: what `storage.max_memory` counts, what the kernel counts, and the files. */
  readonly nodes: readonly Readonly<Record<Measure, number>>[];
}

export function sampleTable(samples: readonly Sample[], counted: string): string[] {
  const head = samples[0].nodes.flatMap((_, node) => MEASURES.map((measure) => `${measure} ${node + 1}`));
  const lines = samples.map(({ seconds, written, nodes }) => [
    seconds.toFixed(0),
    written.toLocaleString('en'),
    ...nodes.flatMap((node) => MEASURES.map((measure) => node[measure].toFixed(0))),
  ]);
  return aligned([['second', counted, ...head], ...lines]);
}

/**
 * Whether the nodes stopped growing: the peak in the last quarter of the time after the second minute, over that in the first
 * quarter. No rows if the load was too short.
 */
export function flatRows(title: string, samples: readonly Sample[], loadSeconds: number): Row[] {
  if (loadSeconds < SETTLED_SECONDS + JUDGED_SECONDS_MIN) return [];
  const quarter = (loadSeconds - SETTLED_SECONDS) / 4;
  const from = (start: number): Sample[] =>
    samples.filter(({ seconds }) => seconds >= start && seconds <= start + quarter);
  const [early, late] = [from(SETTLED_SECONDS), from(loadSeconds - quarter)];
  return MEASURES.map((measure) =>
    worstNode(`${title}: ${measure} is flat`, 'after minute 2', measure, late, early, TARGETS.churnFlat),
  );
}

/** Whether the last sample is back at the first. */
export function backRows(title: string, samples: readonly Sample[]): Row[] {
  return MEASURES.map((measure) => {
    const targets = measure === 'resident' ? TARGETS.churnResidentBack : TARGETS.churnBack;
    return worstNode(`${title}: ${measure} is back`, 'the start', measure, samples.slice(-1), [samples[0]], targets);
  });
}

/** Compares the peaks of two periods, for the node that does worst by the target. */
function worstNode(
  title: string,
  peer: string,
  measure: Measure,
  late: readonly Sample[],
  early: readonly Sample[],
  targets: Targets,
): Row {
  const peak = (samples: readonly Sample[], node: number): number =>
    Math.max(...samples.map(({ nodes }) => nodes[node][measure]));
  const rows = late[0].nodes.map((_, node) =>
    rowOfFigures(title, 'MiB', peer, peak(late, node), peak(early, node), targets),
  );
  const of = targets.target?.of ?? 'ratio';
  return rows.reduce((worst, row) => (bounded(row, of) > bounded(worst, of) ? row : worst));
}
