import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startMemDb } from './memdb-process.js';
import { startNode } from './node-with-cli.js';

/**
 * A shell with children in its own group, in another group without its environment, and in another session. They ignore
 * SIGTERM, and keep standard output open. So the end of the output shows that all were killed.
 */
const STUBBORN = [
  'sh',
  '-c',
  `for way in env 'env -i timeout 900' setsid; do
     $way sh -c 'trap "" TERM; echo "runs $0"; exec sleep 900' $MEMDB_LOCK_TOKEN &
   done; wait`,
];
const ALL_RUN = /(?:runs (\d+)\n){3}/;
/** A script whose worker, in another group, goes on after SIGTERM until the file `finish` exists. */
const SLOW_TO_STOP = [
  'sh',
  '-c',
  `timeout 900 sh -c 'trap "echo stops" TERM; echo runs; until [ -f finish ]; do sleep 0.1; done'; echo wrong`,
];
/** A Python program that looks like a zombie, since only its second thread is left. */
const WITHOUT_MAIN_THREAD = `
import ctypes, threading, time
def work():
    while ') Z ' not in open('/proc/self/stat').read(): time.sleep(0.01)
    print('runs', flush=True)
    time.sleep(120)
threading.Thread(target=work).start()
ctypes.CDLL(None).pthread_exit(None)`;

const signalSelf = (signal: NodeJS.Signals) => `process.kill(process.pid, '${signal}');`;
const KILL_CHILD = `
  this.kill('SIGKILL');
  while (!require('node:fs').readFileSync('/proc/' + this.pid + '/stat').includes(') Z '));`;

/** Starts a `memdb lock` that runs the code `sendSignal` as soon as it has spawned a process with the argument `word`. */
async function signalledAtSpawn(t: ExecutionContext, sendSignal: string, word: string, command: string[]) {
  const { node, run } = await startNode(t);
  const hook = `
    const { prototype } = require('node:child_process').ChildProcess;
    const { spawn } = prototype;
    prototype.spawn = function (options) {
      const result = spawn.call(this, options);
      if (options.args.includes('${word}')) {
        require('node:fs').writeSync(2, 'signalled');
        ${sendSignal}
      }
      return result;
    };`;
  await writeFile(join(node.directory, 'hook.cjs'), hook);
  const holder = startMemDb(t, ['lock', '--timeout', '60s', '--lease', '5m', 'a', '--', ...command], {
    directory: node.directory,
    environment: { MEMDB_URL: node.url, NODE_OPTIONS: '--require ./hook.cjs' },
  });
  await holder.printed(/signalled/);
  return { holder, run };
}

test('memdb lock runs a command under a lock, passes on its exit code and signals, and ends it with the lock', async (t) => {
  const { node, run } = await startNode(t);
  const options = { directory: node.directory, environment: { MEMDB_URL: node.url } };
  const start = (...words: string[]) => startMemDb(t, ['lock', '--timeout', '60s', ...words], options);
  const lock = (words: string[], input = '') => run(['lock', '--timeout', '60s', ...words], input);

  const passesThrough = async (): Promise<void> => {
    t.deepEqual(await lock(['a', '--', 'sh', '-c', 'cat; echo "$0"; exit 42', '--json'], 'in '), {
      code: 42,
      stdout: 'in --json\n',
      stderr: '',
    });
    const { stdout, stderr } = await lock(['a', '--try', '--json', '--', 'printenv', 'MEMDB_LOCK_TOKEN']);
    t.deepEqual(JSON.parse(stdout), { lock: 'a', token: Number(stderr), exitCode: 0 });
    t.like(await lock(['a', '--', 'no-such-command']), { code: 127 });
    t.like(await lock(['a', '--', 'sh', '-c', 'kill -s PIPE $$']), { code: 141, stderr: '' });
    t.like(await run(['contains', 'a']), { code: 3 });
  };
  const excludes = async (): Promise<void> => {
    const holder = start('b', '--', 'sh', '-c', 'echo runs; exec sleep 120');
    await holder.printed(/runs/);
    const waiter = start('b', '--', 'echo', 'next');
    for (const limit of [['--try'], ['--wait', '1s']])
      t.like(await lock(['b', ...limit, '--', 'echo', 'wrong']), { code: 3, stdout: '' });
    t.is(waiter.stdout, '');
    holder.signal('SIGINT');
    t.deepEqual([(await holder.ended).code, (await waiter.ended).code, waiter.stdout], [130, 0, 'next\n']);
  };
  const endsWhenLost = async (): Promise<void> => {
    const holder = start('c', '--lease', '3s', '--', ...STUBBORN);
    await holder.printed(ALL_RUN);
    t.regex((await run(['delete', 'c'])).stderr, /holds a lock/);
    t.regex((await run(['delete', '--prefix', 'c', '--yes'])).stdout, /deleted 0 keys.*held locks stay: 1/);
    const redis = (...words: string[]) => run(['redis', '--database', '0', '--timeout', '60s', ...words]);
    t.like(await redis('FLUSHDB'), { code: 0 });
    for (const words of [
      ['DEL', 'c'],
      ['SET', 'c', 'v'],
      ['MSET', 'c', 'v'],
    ])
      t.like(await redis(...words), { code: 1 });
    t.like(await lock(['c', '--break']), { code: 0 });
    t.is((await holder.ended).code, 1);
    t.regex(holder.stderr, /the command was ended.*The lock is lost/);
  };
  const endsWhenKilled = async (): Promise<void> => {
    const holder = start('d', '--lease', '2s', '--', ...STUBBORN);
    const [, token] = await holder.printed(ALL_RUN);
    holder.signal('SIGKILL');
    await holder.ended;
    t.true(Number((await lock(['d', '--', 'printenv', 'MEMDB_LOCK_TOKEN'])).stdout) > Number(token));
  };
  const awaitsWorkers = async (): Promise<void> => {
    const holder = start('e', '--lease', '5m', '--', ...SLOW_TO_STOP);
    await holder.printed(/runs/);
    holder.signal('SIGTERM');
    await holder.printed(/stops/);
    t.like(await lock(['e', '--try', '--', 'true']), { code: 3 });
    await writeFile(join(node.directory, 'finish'), '');
    t.is((await holder.ended).code, 143);
    t.like(await run(['contains', 'e']), { code: 3 });
  };
  const killsOrphans = async (): Promise<void> => {
    const holder = start('f', '--', ...STUBBORN);
    await holder.printed(ALL_RUN);
    holder.signal('SIGINT');
    t.is((await holder.ended).code, 130);
  };
  const runsOncePerPeriod = async (): Promise<void> => {
    const codes = async (): Promise<unknown> => (await lock(['g', '--once-per', '1d', '--', 'true'])).code;
    t.deepEqual([await codes(), await codes()], [0, 3]);
    t.like(await lock(['g', '--break']), { code: 3 });
  };
  await Promise.all([
    runsOncePerPeriod(),
    killsOrphans(),
    awaitsWorkers(),
    passesThrough(),
    excludes(),
    endsWhenLost(),
    endsWhenKilled(),
  ]);
});

test.serial('memdb lock leaves no process behind when it is killed just as the command starts', async (t) => {
  const { holder } = await signalledAtSpawn(t, signalSelf('SIGSTOP'), 'sh', STUBBORN);
  await holder.printed(ALL_RUN);
  holder.signal('SIGKILL');
  t.like(await holder.ended, { signal: 'SIGKILL' });
});

test.serial('memdb lock passes on a signal that comes between the grant and the command', async (t) => {
  const { holder, run } = await signalledAtSpawn(t, signalSelf('SIGTERM'), 'memdb-watchdog', ['sleep', '120']);
  t.like(await holder.ended, { code: 143 });
  t.like(await run(['contains', 'a']), { code: 3 });
});

test.serial('memdb lock says why it starts no command when its watchdog is dead', async (t) => {
  if (process.platform !== 'linux') {
    t.log('skipped: this needs Linux');
    t.pass();
    return;
  }
  const { holder, run } = await signalledAtSpawn(t, KILL_CHILD, 'memdb-watchdog', ['echo', 'wrong']);
  t.deepEqual([(await holder.ended).code, holder.stdout], [126, '']);
  t.regex(holder.stderr, /^signalledmemdb: the command was not started.*memdb-watchdog.*\n$/);
  t.like(await run(['contains', 'a']), { code: 3 });
});

test.serial('memdb lock signals a process whose main thread has ended', async (t) => {
  if (process.platform !== 'linux' || spawnSync('python3', ['-c', 'import ctypes']).status !== 0) {
    t.log('skipped: this needs Linux and python3');
    t.pass();
    return;
  }
  const { directory, url } = (await startNode(t)).node;
  const words = ['lock', '--timeout', '60s', '--lease', '5m', 'a', '--', 'python3', '-c', WITHOUT_MAIN_THREAD];
  const holder = startMemDb(t, words, { directory, environment: { MEMDB_URL: url } });
  await holder.printed(/runs/);
  holder.signal('SIGTERM');
  t.like(await holder.ended, { code: 143 });
});
