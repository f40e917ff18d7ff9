import test from 'ava';
import { chartOf, panelsOf } from '../../bench/chart.js';
import { chosen } from '../../bench/choices.js';
import type { RunResult } from '../../bench/generators/jobs.js';
import { parseOptions } from '../../bench/options.js';
import { atLeast, meetsTarget, type Row, rowOfFigures, rowOfRounds } from '../../bench/rows/row.js';
import { flatRows } from '../../bench/rows/steady.js';
import { WORKLOAD_CHOICES } from '../../bench/rows/workload-loads.js';

test('bench: command-line options select the cases to run, and unsupported ones are refused', (t) => {
  const { choices } = parseOptions(['workloads', '--loads', 'Lock, cache']);
  t.deepEqual(chosen(choices, WORKLOAD_CHOICES, 'loads'), ['cache', 'lock']);
  t.deepEqual(chosen(choices, WORKLOAD_CHOICES, 'depths'), ['1', '16']);
  t.throws(() => parseOptions(['workloads', '--depths', '2']), { message: '--depths of workloads are 1, 16, not "2"' });
  t.throws(() => parseOptions(['speed', '--loads', 'lock']), { message: 'speed takes no --loads' });
  t.throws(() => parseOptions(['cas', '--other', '.']), { message: /^only calls, workloads, .* take --other$/ });
});

/** Ten minutes of load. Only the disk of the second node follows `disk`. */
function samples(disk: (seconds: number) => number) {
  const steady = { accounted: 1, resident: 80, disk: 1 };
  return Array.from({ length: 121 }, (_, index) => {
    return { seconds: index * 5, written: 0, nodes: [steady, { ...steady, disk: disk(index * 5) }, steady] };
  });
}

const missed = (rows: Row[]) => rows.filter((row) => !meetsTarget(row)).map((row) => row.title);

test('bench: a steady load passes only if resource use stops growing after two minutes', (t) => {
  const sawtooth = samples((seconds) => Math.min(seconds, 120) * 4 + (seconds % 45) * 5);
  t.is(flatRows('x', sawtooth, 600).length, 3);
  t.deepEqual(missed(flatRows('x', sawtooth, 600)), []);
  t.deepEqual(
    missed(
      flatRows(
        'x',
        samples((seconds) => 500 + seconds / 4),
        600,
      ),
    ),
    ['x: disk is flat'],
  );
  t.deepEqual(flatRows('x', sawtooth, 150), []);
});

test('bench: the chart has a bar for each rate beside another product, and titles stay text', (t) => {
  const rate = (title: string, peer: string, ours: number) => rowOfFigures(title, 'ops/s', peer, ours, 100, atLeast(1));
  const chart = chartOf([rate('a <b>', 'Valkey', 50), rate('own', 'MemDB later', 70), rate('c', 'etcd', 200)]);
  const widths = [...chart.matchAll(/<rect x[^>]* width="(\d+)"/g)].map(([, width]) => Number(width));
  t.deepEqual(widths, [103, 410]);
  t.true(chart.includes('a &#60;b&#62;'));
});

test('bench: a round in which the peer stalls is left out, and one in which MemDB does is not', (t) => {
  const runs = (...counts: number[]) => counts.map((operations) => ({ operations, seconds: 1 }) as RunResult);
  const { ratio } = rowOfRounds('x', 'Valkey', { memdb: runs(100, 0, 100, 200), peer: runs(10, 100, 100, 100) });
  t.deepEqual(ratio, { min: 0, median: 1, max: 2 });
});

test('bench: a bar of a panel shows the median of its rounds, and a line their range', (t) => {
  const chart = panelsOf('x', [
    { panel: 'set', group: '3', series: 'MemDB', value: { min: 10, median: 50, max: 110 } },
  ]);
  t.regex(chart, /<rect x="10" y="140" width="\d+" height="50"/);
  t.regex(chart, /<path d="M[\d.]+ 180V80"/);
});
