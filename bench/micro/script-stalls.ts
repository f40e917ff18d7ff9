import { setImmediate } from 'node:timers/promises';
import { readLua } from '../../src/platform/lua-file.js';
import { GREEDY_ARGUMENTS, GREEDY_SCRIPTS } from '../../test/redis/support/greedy-scripts.js';
import { evaluate, localCommands } from '../../test/redis/support/local-commands.js';

/**
 * For how many milliseconds the greediest scripts hold up the main thread: the shortest of some attempts, since other
 * programs only add to it. A script that stands out needs more steps in `src/redis/lua/fuel.ts`.
 * `npm run build:all && node dist/bench/micro/script-stalls.js`
 */
const ATTEMPTS = 20;

/** Its thread never begins. */
const lua = { read: readLua, startThread: () => ({ post: () => {}, end: () => {} }) };
const stalls: [ms: number, title: string][] = [];
for (const [title, text] of Object.entries(GREEDY_SCRIPTS)) {
  let shortestMs = Number.POSITIVE_INFINITY;
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const local = localCommands({ lua });
    local.scripts.add(text);
    const startedMs = performance.now();
    void evaluate(local, text, undefined, text.includes('ARGV') ? GREEDY_ARGUMENTS : []);
    shortestMs = Math.min(shortestMs, performance.now() - startedMs);
    local.shutDown();
    await setImmediate();
  }
  stalls.push([shortestMs, title]);
}
stalls.sort(([one], [other]) => other - one);
for (const [ms, title] of stalls) process.stdout.write(`${ms.toFixed(2)} ms: ${title}\n`);
