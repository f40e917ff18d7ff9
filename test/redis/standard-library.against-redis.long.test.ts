import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { SEED } from '../harness/support/seed.js';
import { startRedisOnSocket, whyNoRedis } from '../system/e2e/redis-process.js';
import { PASSWORD, startNodeClient } from './support/node-client.js';
import { CODEC_CALLS, codecScripts } from './support/random-codec-scripts.js';
import { CALLED, isInexact, libraryScripts, replyScripts } from './support/random-scripts.js';
import { partsOf, RawRedis, type Words } from './support/raw-redis.js';

const SCRIPTS = Number(process.env.REDIS_SCRIPTS ?? 500);
const BATCH = 250;
const SHOWN_MAX = 10;

/** A test with a node and a Redis. `ask` sends commands to both, and resolves with MemDB's replies and Redis's. */
function againstRedis(
  title: string,
  run: (t: ExecutionContext, ask: (commands: readonly Words[]) => Promise<(readonly string[])[]>) => Promise<void>,
): void {
  test.serial(title, async (t) => {
    // On other processors C converts numbers that are too large in another way.
    const why = whyNoRedis() ?? (process.arch === 'x64' ? undefined : 'MemDB computes as Redis does on x86-64');
    if (why !== undefined) {
      t.log(`skipped: ${why}`);
      t.pass();
      return;
    }
    const redis = await RawRedis.connect({ path: await startRedisOnSocket(t, PASSWORD) });
    t.teardown(() => redis.close());
    await redis.send([['auth', PASSWORD]]);
    const servers = [await startNodeClient(t), redis];
    await run(t, (commands) => Promise.all(servers.map((server) => server.send(commands))));
  });
}

async function* batchesOf(scripts: fc.Arbitrary<string>): AsyncGenerator<string[]> {
  for (let first = 0; first < SCRIPTS; first += BATCH) {
    yield await fc.sample<string>(scripts, {
      seed: (SEED * 1e6 + first) | 0,
      numRuns: BATCH,
      plugins: [fc.unbiased()],
    });
  }
}

const linesOf = (reply: string): string[] =>
  reply.startsWith('*') ? partsOf(reply).map((part) => part.slice(part.indexOf('\n') + 1, -2)) : [reply];

type Reason = (memdb: string, redis: string, call: string) => boolean;

/** Accepted differences between MemDB's and Redis's output for a call. */
const ACCEPTED: Readonly<Record<string, Reason>> = {
  'rounding of the C library': (memdb, redis) => {
    const [[name, , one], [, , other]] = [memdb.split(' '), redis.split(' ')];
    const apart = Math.abs(Number(one) - Number(other));
    return isInexact(name) && apart <= Math.max(2 * Number.EPSILON * Math.abs(Number(other)), Number.MIN_VALUE);
  },
  // The C compiler decides which is checked first.
  'error names the other of two bad arguments': (memdb, redis) =>
    /^math\.\w+ false .* bad argument #1 /.test(memdb) && /^math\.\w+ false .* bad argument #2 /.test(redis),
  'address of a table': (...lines) => lines.slice(0, 2).every((line) => line.startsWith('tostring true "table: 0x')),
  // Only `tonumber` can be corrected from outside the interpreter.
  'implicit conversion takes 0x for 0': (_, redis, call) =>
    /'-?0x( |\\000z)?'/i.test(call) && /^(operator|string\.format) false .*(a string value|got string)/.test(redis),
};

againstRedis('random Lua string, math and table calls give the same results as in Redis', async (t, ask) => {
  const differences: object[] = [];
  const succeeded = new Set<string>();
  const counts: Record<string, number> = {};
  const count = (what: string): void => {
    counts[what] = (counts[what] ?? 0) + 1;
  };
  for await (const scripts of batchesOf(libraryScripts)) {
    const [memdb, redis] = await ask(scripts.map((script) => ['eval', script, '0']));
    await ask([['script', 'flush']]);
    for (const [index, script] of scripts.entries()) {
      const ours = linesOf(memdb[index]);
      const calls = script.split('\n').filter((line) => line.startsWith('try('));
      for (const [at, theirs] of linesOf(redis[index]).entries()) {
        const [name, outcome] = theirs.split(' ');
        if (name !== 't') count('calls');
        if (outcome === 'true') succeeded.add(name);
        if (outcome === 'false') count('errors');
        if (ours[at] === theirs) continue;
        const reason = Object.keys(ACCEPTED).find((one) => ACCEPTED[one](ours[at] ?? '', theirs, calls[at] ?? ''));
        count(reason ?? 'different');
        if (reason === undefined) differences.push({ code: calls[at] ?? script, memdb: ours[at], redis: theirs });
      }
    }
  }
  t.log(`seed ${SEED}: ${JSON.stringify(counts)}`);
  t.deepEqual(differences.slice(0, SHOWN_MAX), []);
  t.deepEqual(
    [...CALLED].filter((name) => !succeeded.has(name)),
    ['table.setn'],
    'only the obsolete one never succeeded',
  );
  const listing = `local names = {}
    for _, library in ipairs({'string', 'math', 'table'}) do
      for name, value in pairs(_G[library]) do
        if type(value) == 'function' then names[#names + 1] = library .. '.' .. name end
      end
    end
    return names`;
  const [, [names]] = await ask([['eval', listing, '0']]);
  t.deepEqual(
    linesOf(names).sort(),
    [...CALLED].filter((name) => name.includes('.')).sort(),
    'every function is called',
  );
});

againstRedis('random cjson, cmsgpack, struct and bit calls give the same results as in Redis', async (t, ask) => {
  const differences: object[] = [];
  const succeeded = new Set<string>();
  let [calls, errors] = [0, 0];
  for await (const scripts of batchesOf(codecScripts)) {
    const [memdb, redis] = await ask(scripts.map((script) => ['eval', script, '0']));
    await ask([['script', 'flush']]);
    for (const [index, script] of scripts.entries()) {
      const ours = linesOf(memdb[index]);
      const code = script.split('\n').filter((line) => line.startsWith('try('));
      for (const [at, theirs] of linesOf(redis[index]).entries()) {
        const [name, outcome] = theirs.split(' ');
        calls++;
        if (outcome === 'true') succeeded.add(name);
        else errors++;
        if (ours[at] !== theirs) differences.push({ code: code[at], memdb: ours[at], redis: theirs });
      }
    }
  }
  t.log(`seed ${SEED}: ${calls} calls, ${errors} errors, ${differences.length} differences`);
  t.deepEqual(differences.slice(0, SHOWN_MAX), []);
  t.deepEqual([...succeeded].sort(), [...CODEC_CALLS].sort(), 'every function has succeeded');
});

againstRedis('random return values of scripts are converted to the same replies as in Redis', async (t, ask) => {
  const differences: object[] = [];
  let version = '3';
  for await (const scripts of batchesOf(replyScripts)) {
    version = version === '2' ? '3' : '2';
    await ask([
      ['hello', version],
      ['script', 'flush'],
    ]);
    const [memdb, redis] = await ask(scripts.map((script) => ['eval', script, '1', 'key']));
    for (const [at, script] of scripts.entries()) {
      if (memdb[at] !== redis[at]) differences.push({ script, version, memdb: memdb[at], redis: redis[at] });
    }
  }
  t.deepEqual(differences.slice(0, SHOWN_MAX), [], `seed ${SEED}: ${differences.length} differences`);
});
