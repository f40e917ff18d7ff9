import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import test from 'ava';
import { type DevCluster, startDev, stopDev } from './dev-process.js';
import { isAlive, Program, repository, runMemDb, temporaryDirectory } from './memdb-process.js';

const example = join(repository, 'examples/load-text.ts');

/** The largest declaration file of the installed TypeScript: real text that every checkout has. */
function realText(): string {
  const scope = join(repository, 'node_modules/@typescript');
  const platform = readdirSync(scope).find((name) => name.startsWith('typescript-'));
  return join(scope, platform ?? 'typescript', 'lib/lib.dom.d.ts');
}

/** Stops the cluster. Nodes that an example restarted exit a moment later. */
async function stopAll(dev: DevCluster): Promise<number | null> {
  const pids = dev.cluster().nodes.flatMap(({ pid }) => (pid === null ? [] : [pid]));
  const code = await stopDev(dev);
  while (pids.some(isAlive)) await setTimeout(50);
  return code;
}

test('ten thousand lines of real text survive the death of a node half-way, byte for byte', async (t) => {
  const directory = temporaryDirectory(t);
  const dev = await startDev(t, directory);
  const load = await new Program(t, example, [realText(), '--json'], { directory }).ended;
  t.is(load.code, 0, load.stderr);
  const report = JSON.parse(load.stdout.toString());
  t.log(report);
  t.true(report.lines >= 10_000);
  t.is(report.mismatches, 0);
  t.regex(report.killed, /^127\.0\.0\.1:\d+$/);
  t.regex(dev.program.stderr, /died \(SIGKILL\)/);

  const line = await runMemDb(t, ['get', 'lib.dom.d.ts:1'], { directory });
  t.is(line.code, 0);
  t.is(await stopAll(dev), 0);
});

test('the load-text example can be rerun, also after kills, and leaves all nodes running', async (t) => {
  const directory = temporaryDirectory(t);
  const dev = await startDev(t, directory);
  const text = join(repository, 'docs/reference/counters.md');
  const running = (): number => dev.cluster().nodes.filter(({ pid }) => pid !== null).length;
  t.is((await runMemDb(t, ['kill', '2', '--yes'], { directory })).code, 0);
  for (const round of [1, 2]) {
    const load = await new Program(t, example, [text, '--json'], { directory }).ended;
    t.is(load.code, 0, `round ${round}: ${load.stderr}`);
    t.regex(JSON.parse(load.stdout.toString()).killed, /^127\.0\.0\.1:\d+$/);
    t.is(running(), 3);
  }
  t.is(await stopAll(dev), 0);
});

test('the examples report errors without a stack trace, and use the exit codes of memdb', async (t) => {
  const directory = temporaryDirectory(t);
  const run = async (name: string, ...words: string[]): Promise<string> => {
    const { code, stderr } = await new Program(t, join(repository, 'examples', name), words, { directory }).ended;
    t.notRegex(stderr, /^ +at /m);
    return `${code} ${stderr.split('\n')[0]}`;
  };
  for (const name of ['load-text', 'word-count']) {
    t.regex(await run(`${name}.ts`), /^2 usage: /);
    t.regex(await run(`${name}.ts`, '--wrong', example), /^2 .*--wrong/);
    t.regex(await run(`${name}.ts`, 'missing.txt'), /^1 .*missing\.txt/);
    t.regex(await run(`${name}.ts`, example), /^4 .*no running cluster.*npm start/);
  }
});
