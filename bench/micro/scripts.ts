import { getHeapStatistics } from 'node:v8';
import { localCommands, runOnValue } from '../../test/redis/support/local-commands.js';

/**
 * Microseconds of the processor, of all threads, from the arguments of EVALSHA to its reply and the key's new content.
 * `npm run build:all && node dist/bench/micro/scripts.js`
 */
const ROUNDS = 15;
const ROUND_MS = 60;
const BATCH = 100;

const RELEASE = `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end`;

const LIMITER = `local capacity = tonumber(ARGV[1])
local perSecond = tonumber(ARGV[2])
local now = tonumber(ARGV[3])
local wanted = tonumber(ARGV[4])
local tokens, last = capacity, now
local held = redis.call('get', KEYS[1])
if held then
  local left, at = string.match(held, '^(%d+):(%d+)$')
  tokens, last = tonumber(left), tonumber(at)
end
local refill = math.floor(math.max(0, now - last) * perSecond / 1000)
tokens = math.min(capacity, tokens + refill)
if tokens < wanted then
  local wait = math.ceil((wanted - tokens) * 1000 / perSecond)
  return {0, tokens, wait}
end
tokens = tokens - wanted
local lifetime = math.ceil(capacity / perSecond) * 1000
redis.call('set', KEYS[1], tokens .. ':' .. now, 'px', lifetime)
return {1, tokens, 0}`;

/** Like the scripts of job queues: many functions, of which a call uses a part. */
const helper = (number: number): string => `
-- Step ${number}: ${'a comment that says what this function is for. '.repeat(4)}
local function step${number}(key, name, options)
  local prefix = name .. ':${number}'
  if options.limit and options.limit < ${number} then
    for index = 1, options.limit do redis.call('append', key, prefix .. index) end
    return redis.error_reply('LIMIT step ${number} is beyond ' .. options.limit)
  end
  return ${["redis.call('set', key, prefix)", "redis.call('get', key)", "redis.call('exists', key)"][number % 3]}
end`;
const numbers = (count: number): number[] => Array.from({ length: count }, (_, number) => number);
const LARGE = `${numbers(57).map(helper).join('')}
local options, replies = {}, {}
${numbers(30)
  .map((number) => `replies[${number + 1}] = step${number}(KEYS[1], ARGV[1], options)`)
  .join('\n')}
return #replies`;

/** What a job queue does with the options and the data of a job. */
const JOB = `local options = cmsgpack.unpack(ARGV[1])
local job = cjson.decode(ARGV[2])
job.attempts = job.attempts + 1
job.options = options
return redis.call('set', KEYS[1], cjson.encode(job))`;
const JOB_OPTIONS =
  '\x84\xa8attempts\x03\xa5delay\x00\xa7backoff\x82\xa4type\xa5fixed\xa5delay\xcd\x03\xe8\xa4lifo\xc2';
const JOB_DATA = JSON.stringify({
  id: '6f1d2c9e-7b1a-4c58-9d0e-3a5b7c9d1e2f',
  name: 'App\\Jobs\\SendInvoice',
  attempts: 0,
  timeout: null,
  createdAt: 1_700_000_000_250,
  data: { to: 'ada@example.com', total: 19.99, items: [17, 4, 230], note: 'Thank you for your order. '.repeat(8) },
});

const TOKEN = '6f1d2c9e-7b1a-4c58-9d0e-3a5b7c9d1e2f';
const CASES = [
  ['lock release', 'evalsha', RELEASE, TOKEN, [TOKEN]],
  ['lock release, by EVAL', 'eval', RELEASE, TOKEN, [TOKEN]],
  ['limiter of 20 lines', 'evalsha', LIMITER, '57:1700000000000', ['100', '10', '1700000000250', '1']],
  [`a job of ${JOB_DATA.length} bytes, decoded and encoded`, 'evalsha', JOB, 'value', [JOB_OPTIONS, JOB_DATA]],
  [`${Math.round(LARGE.length / 1000)} kB with 30 calls`, 'evalsha', LARGE, 'value', ['job']],
] as const;

const local = localCommands();

for (const [title, name, text, value, rest] of CASES) {
  const first = name === 'eval' ? text : local.scripts.add(text).sha;
  // Each call has another key than the thousand before it.
  const calls = numbers(1024).map((key) => [[name, first, '1', `lock:order:${1e6 + key}`, ...rest]]);
  let made = 0;
  const run = () => runOnValue(local, calls[made++ % calls.length], value);
  const {
    replies: [reply],
    next,
  } = await run();
  if (reply instanceof Error || next === undefined) throw new Error(`${title} did not write: ${String(reply)}`);

  const costs: number[] = [];
  const garbage: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const started = process.cpuUsage();
    let [count, micros] = [0, 0];
    while (micros < ROUND_MS * 1000) {
      const heapBytes = count === 0 ? getHeapStatistics().used_heap_size : 0;
      const waiting = Array.from({ length: BATCH }, run);
      if (count === 0) garbage.push((getHeapStatistics().used_heap_size - heapBytes) / BATCH);
      await Promise.all(waiting);
      count += BATCH;
      const { user, system } = process.cpuUsage(started);
      micros = user + system;
    }
    costs.push(micros / count);
  }
  const median = (values: number[]): number => values.sort((one, other) => one - other)[ROUNDS >> 1];
  process.stdout.write(`${title}: ${median(costs).toFixed(1)} µs, ${median(garbage).toFixed(0)} bytes of garbage\n`);
}
local.shutDown();
