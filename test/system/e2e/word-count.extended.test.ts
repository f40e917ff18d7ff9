import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import test from 'ava';
import { startDev, stopDev } from './dev-process.js';
import { isAlive, Program, repository, runMemDb, temporaryDirectory } from './memdb-process.js';

const example = join(repository, 'examples/word-count.ts');
const text = join(repository, 'docs/reference/counters.md');

test('concurrent word counts are exact while nodes are killed', async (t) => {
  const directory = temporaryDirectory(t);
  const dev = await startDev(t, directory);
  const add = await runMemDb(t, ['counter', 'add', 'visits', '41'], { directory });
  t.is(add.stdout.toString(), '41\n', add.stderr);
  t.is((await runMemDb(t, ['counter', 'add', 'visits'], { directory })).code, 0);
  t.is((await runMemDb(t, ['counter', 'subtract', 'visits', '50'], { directory })).code, 0);
  const value = await runMemDb(t, ['counter', 'get', 'visits', '--json'], { directory });
  t.deepEqual(JSON.parse(value.stdout.toString()), { counter: 'visits', value: '-8' });
  t.is((await runMemDb(t, ['get', 'visits'], { directory })).code, 3);
  const ticket = await runMemDb(t, ['counter', 'add', 'tickets', '3', '--serial', '--json'], { directory });
  t.deepEqual(JSON.parse(ticket.stdout.toString()), { counter: 'tickets', added: '3', value: '3' });
  const next = await runMemDb(t, ['counter', 'subtract', 'tickets', '--consistency', 'serial'], { directory });
  t.is(next.stdout.toString(), '2\n');

  const files = [text, join(repository, 'docs/reference/guarantees.md')];
  const count = await new Program(t, example, [...files, '--json'], { directory }).ended;
  t.is(count.code, 0, count.stderr);
  const report = JSON.parse(count.stdout.toString());
  t.log(report);
  t.is(report.killed.length, 2);
  t.deepEqual([report.exact, report.different], [report.distinct, 0]);
  t.true(report.words > readFileSync(text, 'utf8').length / 20);
  // The nodes that the example restarted keep running until the cluster stops.
  const pidsOf = (): number[] => dev.cluster().nodes.flatMap(({ pid }) => (pid === null ? [] : [pid]));
  while (pidsOf().length < 3) await setTimeout(50);
  const pids = pidsOf();
  t.true(pids.every(isAlive));
  t.is(await stopDev(dev), 0);
  while (pids.some(isAlive)) await setTimeout(50);
});
