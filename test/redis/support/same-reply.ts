import { commandsInScript, unwrapScript } from './random-commands.js';
import { partsOf, type Words } from './raw-redis.js';
import { isWanted } from './wanted-differences.js';

/** Tolerance for the time between the two servers' clock readings. */
const CLOCK_TOLERANCE_MS = 20_000;

/** How replies to some commands are compared; all others have to be the same, byte for byte. */
const COMPARATORS: ReadonlyMap<string, (ours: string, theirs: string) => boolean> = new Map([
  ['ttl', near(CLOCK_TOLERANCE_MS / 1000)],
  ['expiretime', near(CLOCK_TOLERANCE_MS / 1000)],
  ['pttl', near(CLOCK_TOLERANCE_MS)],
  ['pexpiretime', near(CLOCK_TOLERANCE_MS)],
  ['keys', sameInAnyOrder],
  ['scan', sameInAnyOrder],
]);

function near(most: number): (ours: string, theirs: string) => boolean {
  return (ours, theirs) => {
    const [one, other] = [ours, theirs].map((reply) => (reply.startsWith(':') ? Number(reply.slice(1)) : Number.NaN));
    return ours === theirs || (one > 0 && other > 0 && Math.abs(one - other) <= most);
  };
}

function sameInAnyOrder(ours: string, theirs: string): boolean {
  return sorted(ours) === sorted(theirs);
}

function sorted(reply: string): string {
  const parts = partsOf(reply);
  return parts.length === 0 ? reply : `${parts.length}:${parts.map(sorted).sort().join('')}`;
}

/** A command, and what two servers answered. */
export interface Answers {
  readonly command: Words;
  readonly memdb: string;
  readonly redis: string;
}

/** Pairs each command with both replies. An EXEC or a script is expanded into the commands that it ran. */
export function answersTo(
  commands: readonly Words[],
  ours: readonly string[],
  theirs: readonly string[],
): readonly Answers[] {
  let queued: Words[] = [];
  return commands.flatMap((sent, at) => {
    const answers = { command: unwrapScript(sent), memdb: ours[at], redis: theirs[at] };
    const { command, memdb, redis } = answers;
    const name = command[0].toLowerCase();
    const [inMemdb, inRedis] = [partsOf(memdb), partsOf(redis)];
    const inner = name === 'exec' ? queued : commandsInScript(sent);
    if (inner.length > 0 && [inMemdb, inRedis].every(({ length }) => length === inner.length)) {
      return [...answersTo(inner, inMemdb, inRedis)];
    }
    if (name === 'multi' && redis === '+OK\r\n') queued = [];
    else if (redis === '+QUEUED\r\n') queued.push(sent);
    return [answers];
  });
}

/**
 * The first unintended difference between the replies of two servers, if any. `isNewer`: the reference server is
 * newer than Redis 7.0.
 */
export function firstDifference(
  commands: readonly Words[],
  ours: readonly string[],
  theirs: readonly string[],
  isNewer: boolean,
): Answers | undefined {
  for (const answers of answersTo(commands, ours, theirs)) {
    const { command, memdb, redis } = answers;
    if (COMPARATORS.get(command[0].toLowerCase())?.(memdb, redis) ?? memdb === redis) continue;
    if (!isWanted(answers, isNewer)) return answers;
    // An error changes nothing. After any other answer the servers may hold different values.
    if (!memdb.startsWith('-') || !redis.startsWith('-')) return undefined;
  }
  return undefined;
}
