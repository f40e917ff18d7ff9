import { setImmediate } from 'node:timers/promises';
import { readLua } from '../../src/platform/lua-file.js';
import { GREEDY_ARGUMENTS, GREEDY_SCRIPTS } from '../../test/redis/support/greedy-scripts.js';
import { evaluate, scriptLibrary } from '../../test/redis/support/script-library.js';

/**
 * For how many milliseconds the greediest scripts hold up the main thread: the shortest of some attempts, since other
 * programs only add to it. A script that stands out needs more steps in `src/redis/lua/steps.ts`.
 * `node dist/bench/micro/script-stalls.js`
 */
const ATTEMPTS = 20;

/** Its thread never begins. */
const lua = { read: readLua, startThread: () => ({ post: () => {}, end: () => {} }) };
const given = GREEDY_ARGUMENTS.map((word) => Buffer.from(word));
const stalls: [ms: number, title: string][] = [];
for (const [title, text] of Object.entries(GREEDY_SCRIPTS)) {
  let shortestMs = Number.POSITIVE_INFINITY;
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const scripts = scriptLibrary({ lua });
    const source = Buffer.from(text);
    scripts.add(source);
    const startedMs = performance.now();
    void evaluate(scripts, source, undefined, text.includes('ARGV') ? given : []);
    shortestMs = Math.min(shortestMs, performance.now() - startedMs);
    scripts.shutDown();
    await setImmediate();
  }
  stalls.push([shortestMs, title]);
}
stalls.sort(([one], [other]) => other - one);
for (const [ms, title] of stalls) process.stdout.write(`${ms.toFixed(2)} ms: ${title}\n`);
