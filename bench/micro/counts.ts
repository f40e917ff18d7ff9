import { GCProfiler } from 'node:v8';
import type { Reply } from '../../src/redis/commands/core/reply.js';
import type { SentCommand } from '../../src/redis/proposer/sent-commands.js';
import { Engine } from './engine.js';

/** Prints what commands of an atomic database log and allocate. `npm run bench -- counts` runs it with a load and a number of keys. */

const COMMANDS_PER_ROUND = 250;
const MEASURED_COMMANDS = 1_000_000;
const [LONG_VALUE_BYTES, LONG_VALUES] = [1_000_000, 200];
const MEMBERS = 100_000;

interface Cost {
  readonly logged: number;
  readonly allocated: number;
  readonly micros: number;
}

const text = Buffer.from('key:'.padEnd(100, 'v'));
const below = (bound: number): number => Math.floor(Math.random() * bound);

/** A new string, as a request gives one: a name of 16 bytes, or a value that begins with it. */
function word(number: number, length = 16): string {
  for (let at = 15, left = number; at >= 4; at--, left = Math.floor(left / 10)) text[at] = 48 + (left % 10);
  return text.toString('latin1', 0, length);
}

const setEx = (key: number): SentCommand => ({ name: 'set', args: [word(key), word(key, 100), 'EX', '3600'] });

/** The cost of one of so many commands. What is allocated includes the command's own words. */
async function costOf(
  engine: Engine,
  count: number,
  commandAt: (index: number) => SentCommand,
  { perRound = COMMANDS_PER_ROUND, onReply }: { perRound?: number; onReply?: (reply: Reply) => void } = {},
): Promise<Cost> {
  const profiler = new GCProfiler();
  const [logged, cpu, heap] = [engine.loggedBytes, process.cpuUsage(), process.memoryUsage().heapUsed];
  profiler.start();
  for (let done = 0; done < count; done += perRound)
    await engine.round(Math.min(perRound, count - done), (at) => commandAt(done + at), onReply);
  const { user, system } = process.cpuUsage(cpu);
  const allocated = profiler
    .stop()
    .statistics.reduce(
      (sum, { beforeGC, afterGC }) => sum + beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize,
      process.memoryUsage().heapUsed - heap,
    );
  return {
    logged: (engine.loggedBytes - logged) / count,
    allocated: allocated / count,
    micros: (user + system) / count,
  };
}

function report(title: string, { logged, allocated, micros }: Cost): void {
  console.log(
    `${title}: ${Math.round(logged)} bytes logged, ${Math.round(allocated)} allocated, ${micros.toFixed(1)} µs`,
  );
}

async function strings(keys: number): Promise<void> {
  const among = `among ${keys.toLocaleString('en')} keys`;
  const engine = new Engine();
  report('SET EX of a new key', await costOf(engine, keys, setEx));
  // Until cleaning is steady.
  await costOf(engine, 2 * keys, () => setEx(below(keys)));
  report(`SET EX ${among}`, await costOf(engine, Math.max(MEASURED_COMMANDS, keys / 2), () => setEx(below(keys))));
  const onReply = (reply: Reply): void => {
    if (typeof reply !== 'string' || reply.length !== 100) throw new Error('a GET has not found its value');
  };
  const get = (): SentCommand => ({ name: 'get', args: [word(below(keys))] });
  report(`GET ${among}`, await costOf(engine, MEASURED_COMMANDS, get, { onReply }));
  await engine.close();
}

async function longValues(): Promise<void> {
  const engine = new Engine();
  const value = Buffer.alloc(LONG_VALUE_BYTES, 'v');
  const set = (key: number): SentCommand => ({
    name: 'set',
    args: [word(key), value.toString('latin1'), 'EX', '3600'],
  });
  await costOf(engine, LONG_VALUES, set, { perRound: 1 });
  const { logged, allocated } = await costOf(engine, 2 * LONG_VALUES, () => set(below(LONG_VALUES)), { perRound: 1 });
  const [each, copies] = [logged, allocated].map((bytes) => (bytes / LONG_VALUE_BYTES).toFixed(2));
  console.log(`SET EX of 1 MB: ${each} bytes logged for each byte, ${copies} allocated`);
  await engine.close();
}

async function collections(): Promise<void> {
  const engine = new Engine();
  const commands: Record<string, (member: number) => SentCommand> = {
    ZINCRBY: (member) => ({ name: 'zincrby', args: ['ranking', '1', word(member)] }),
    ZREVRANK: (member) => ({ name: 'zrevrank', args: ['ranking', word(member)] }),
    HSET: (member) => ({ name: 'hset', args: ['hash', word(member), word(member, 100)] }),
  };
  for (const [name, commandFor] of Object.entries(commands)) {
    await costOf(engine, MEMBERS, commandFor);
    const title = `${name} among ${MEMBERS.toLocaleString('en')} members`;
    report(title, await costOf(engine, 3 * MEMBERS, () => commandFor(below(MEMBERS))));
  }
  await engine.close();
}

const LOADS: Readonly<Record<string, (keys: number) => Promise<void>>> = {
  strings,
  'long-values': longValues,
  collections,
};
await LOADS[process.argv[2]](Number(process.argv[3]));
