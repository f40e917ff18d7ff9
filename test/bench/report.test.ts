import test from 'ava';
import { chartOf } from '../../bench/chart.js';
import { chosen } from '../../bench/choices.js';
import type { RunResult } from '../../bench/generators/jobs.js';
import { zipfianKeys } from '../../bench/generators/skewed-keys.js';
import { parseOptions } from '../../bench/options.js';
import { backRows, flatRows } from '../../bench/rows/churn-samples.js';
import { keeps, type Row, rowOfFigures } from '../../bench/rows/row.js';
import { WORKLOAD_CHOICES } from '../../bench/rows/workload-loads.js';
import { highestRate } from '../../bench/rows/ycsb.js';

test('bench: command-line options select the cases to run, and unsupported ones are refused', (t) => {
  const { choices } = parseOptions(['workloads', '--loads', 'Lock, cache']);
  t.deepEqual(chosen(choices, WORKLOAD_CHOICES, 'loads'), ['cache', 'lock']);
  t.deepEqual(chosen(choices, WORKLOAD_CHOICES, 'depths'), ['1', '16']);
  t.throws(() => parseOptions(['workloads', '--depths', '2']), { message: '--depths of workloads are 1, 16, not "2"' });
  t.throws(() => parseOptions(['speed', '--loads', 'lock']), { message: 'speed takes no --loads' });
  t.throws(() => parseOptions(['speed', '--other', '.']), { message: 'only versus and workloads take --other' });
});

/** Ten minutes of load and two of rest. Only the disk of the second node follows `disk`. */
function samples(disk: (seconds: number) => number) {
  const steady = { accounted: 1, resident: 80, disk: 1 };
  return Array.from({ length: 145 }, (_, index) => {
    return { seconds: index * 5, written: 0, nodes: [steady, { ...steady, disk: disk(index * 5) }, steady] };
  });
}

const missed = (rows: Row[]) => rows.filter((row) => !keeps(row, row.targets.target)).map((row) => row.title);

test('bench: the churn benchmark passes only if resource use stops growing after two minutes', (t) => {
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

test('bench: the churn benchmark passes only if every node shrinks back to near its initial size', (t) => {
  const endingAt = (end: number) => samples((seconds) => (seconds === 0 ? 50 : seconds < 720 ? 900 : end));
  t.deepEqual(missed(backRows('x', endingAt(82))), []);
  t.deepEqual(missed(backRows('x', endingAt(83))), ['x: disk is back']);
});

test('bench: the chart has a bar for each rate beside another product, and titles stay text', (t) => {
  const rate = (title: string, peer: string, ours: number) => rowOfFigures(title, 'ops/s', peer, ours, 100, {});
  const chart = chartOf([rate('a <b>', 'Valkey', 50), rate('own', 'MemDB later', 70), rate('c', 'etcd', 200)]);
  const widths = [...chart.matchAll(/<rect x[^>]* width="(\d+)"/g)].map(([, width]) => Number(width));
  t.deepEqual(widths, [103, 410]);
  t.true(chart.includes('a &#60;b&#62;'));
});

test('bench: YCSB draws the first key twice as often as the second, and reports the best rate within a latency', (t) => {
  const draw = zipfianKeys(1000);
  const keys = Array.from({ length: 100_000 }, (_, at) => draw(at / 100_000));
  const times = (key: number): number => keys.filter((drawn) => drawn === key).length;
  t.is((times(0) / times(1)).toFixed(2), (2 ** 0.99).toFixed(2));
  t.is(keys.at(-1), 999);
  const run = (operations: number, p99Ms: number) => ({ operations, seconds: 2, latency: { p99Ms } }) as RunResult;
  const runs = [run(100, 3), run(400, 9), run(900, 30)];
  t.deepEqual([highestRate(runs, 1), highestRate(runs, 10), highestRate(runs, 100)], [0, 200, 450]);
});
