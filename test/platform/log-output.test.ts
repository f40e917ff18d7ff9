import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readFileSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { LogOutput } from '../../src/platform/telemetry/log-output.js';

function directory(t: ExecutionContext): string {
  const path = mkdtempSync(join(tmpdir(), 'memdb-log-output-'));
  t.teardown(() => rmSync(path, { recursive: true }));
  return path;
}

function open(t: ExecutionContext, path: string, flags: number): number {
  const descriptor = openSync(path, flags);
  t.teardown(() => closeSync(descriptor));
  return descriptor;
}

const lines = (count: number): string[] => Array.from({ length: count }, (_, index) => `line ${index}\n`);

test('log lines are written in order, and flush writes the last ones', async (t) => {
  const path = join(directory(t), 'log');
  const output = new LogOutput(open(t, path, constants.O_CREAT | constants.O_WRONLY | constants.O_APPEND));
  const written = lines(1000);
  for (const line of written.slice(0, 500)) output.write(line);
  while (readFileSync(path, 'utf8').length < written.slice(0, 500).join('').length) await nextTurn();
  for (const line of written.slice(500)) output.write(line);
  output.flush();
  t.is(readFileSync(path, 'utf8'), written.join(''));
});

test('flushing log lines to a full disk returns, whether or not an earlier write failed', async (t) => {
  const output = new LogOutput(open(t, '/dev/full', constants.O_WRONLY));
  for (const line of lines(1000)) output.write(line);
  output.flush();
  output.write('more\n');
  for (let turn = 0; turn < 100; turn++) await nextTurn();
  output.write('and more\n');
  output.flush();
  t.pass();
});

test('a stalled log reader does not keep the process from exiting, and gets the lines once it reads', (t) => {
  const pipe = join(directory(t), 'pipe');
  execFileSync('mkfifo', [pipe]);
  const descriptor = open(t, pipe, constants.O_RDWR | constants.O_NONBLOCK);
  const output = new LogOutput(descriptor);
  const written = lines(10_000).join('');
  for (const line of lines(10_000)) output.write(line);
  output.flush();
  let read = '';
  const buffer = Buffer.alloc(4 * 1024 * 1024);
  while (read.length < written.length) {
    read += buffer.toString('latin1', 0, readSync(descriptor, buffer));
    output.flush();
  }
  t.is(read, written);
});
