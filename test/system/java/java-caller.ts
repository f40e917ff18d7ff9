import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Caller } from '../conformance/run-cases.js';
import type { Teardown } from '../e2e/teardown.js';
import { type Built, SHORT_RUN } from './jdk.js';

/** Starts ConformanceCaller.java, which answers each line with one that begins with the same number. */
export function startJavaCaller(t: Teardown, { classPath }: Built): Caller {
  const child = spawn('java', [...SHORT_RUN, '-cp', classPath, 'memdb.client.ConformanceCaller'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  t.teardown(() => void child.kill('SIGKILL'));
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const waiting = new Map<string, (answer: string) => void>();
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [number, answer] = line.split('\t');
    waiting.get(number)?.(answer);
  });
  const ask = async (number: string, ...words: readonly (string | number)[]): Promise<string> => {
    child.stdin.write(`${[number, ...words].join('\t')}\n`);
    const answer = await Promise.race([new Promise<string>((resolve) => waiting.set(number, resolve)), ended]);
    if (answer === undefined) throw new Error('the Java program has ended');
    return answer;
  };
  let calls = 0;
  return async ({ operation, key, nodes, timeoutMs, silentAfterMs, without }, url) => {
    const number = String(++calls);
    const result = await ask(number, operation, key, url, nodes, timeoutMs, without, silentAfterMs);
    return { result, close: async () => void (await ask(number, 'close')) };
  };
}
