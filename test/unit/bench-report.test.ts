import test from 'ava';
import { chosen } from '../../bench/choices.js';
import { parseOptions } from '../../bench/options.js';
import { WORKLOAD_CHOICES } from '../../bench/rows/workload-loads.js';

test('bench: options choose rows, and a name that a part lacks is refused', (t) => {
  const { choices } = parseOptions(['workloads', '--loads', 'Lock, cache']);
  t.deepEqual(chosen(choices, WORKLOAD_CHOICES, 'loads'), ['cache', 'lock']);
  t.deepEqual(chosen(choices, WORKLOAD_CHOICES, 'depths'), ['1', '16']);
  t.throws(() => parseOptions(['workloads', '--depths', '2']), { message: '--depths of workloads are 1, 16, not "2"' });
  t.throws(() => parseOptions(['speed', '--loads', 'lock']), { message: 'speed takes no --loads' });
  t.throws(() => parseOptions(['speed', '--other', '.']), { message: 'only versus and workloads take --other' });
});
