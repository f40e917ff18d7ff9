import test from 'ava';
import { chosen } from '../../bench/choices.js';
import { parseOptions } from '../../bench/options.js';
import { backRows, flatRows } from '../../bench/rows/churn-samples.js';
import { keeps, type Row } from '../../bench/rows/row.js';
import { WORKLOAD_CHOICES } from '../../bench/rows/workload-loads.js';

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
