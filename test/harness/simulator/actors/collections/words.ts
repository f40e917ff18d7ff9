import { partsOf, type Words } from '../../../../redis/support/raw-redis.js';
import type { Outcome } from '../../checks/collection-history.js';
import { type Value, WRONG_TYPE } from '../../checks/collection-model.js';

/** Histories and traces have short words. A word that ends in `~300` stands for itself, padded to 300 bytes. */

const SHORT_WORD = /^[\w.]+~(\d+)/;
/** Errors after which a command had no effect (docs/reference/redis.md#errors). */
const NOT_APPLIED = /^-(NOREPLICAS|CLUSTERDOWN|TRYAGAIN|LOADING|OOM)/;

/** Runs the commands in its arguments, each of which is its number of words and then those words. It is long enough to travel by its SHA-1. */
const SCRIPT = `local replies, at = {}, 1
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  replies[#replies + 1] = redis.pcall(ARGV[at + 1], KEYS[1], unpack(ARGV, at + 2, last))
  at = last + 1
end
return replies`.padEnd(300);

export function padded(word: string): string {
  return word.padEnd(Number(SHORT_WORD.exec(word)?.[1] ?? 0), 'x');
}

export function shortened(text: string): string {
  const word = SHORT_WORD.exec(text)?.[0] ?? text;
  return padded(word) === text ? word : text;
}

/** The command as it is sent. */
export function onKey(key: string, [name, ...given]: Words): Words {
  return [name, key, ...given.map(padded)];
}

/** One EVAL that runs the commands, and replies with their replies. */
export function asScript(key: string, commands: readonly Words[]): Words {
  return ['EVAL', SCRIPT, '1', key, ...commands.flatMap((words) => [`${words.length}`, ...words.map(padded)])];
}

/** Decodes a reply in RESP2, with short words. */
export function decoded(reply: string): Value {
  const line = reply.slice(1, reply.indexOf('\r\n'));
  if (reply[0] === ':') return Number(line);
  if (reply[0] === '+') return line;
  if (reply[0] === '-') return reply.startsWith(WRONG_TYPE) ? WRONG_TYPE : `-${line}`;
  if (line === '-1') return null;
  if (reply[0] === '*') return partsOf(reply).map(decoded);
  return shortened(reply.slice(line.length + 3, -2));
}

/** What a reply of the Redis endpoint, or its loss, says about a failure; undefined if the command was run. */
export function failureOf(reply: string | undefined): Extract<Outcome, 'void' | 'unknown'> | undefined {
  if (reply === undefined) return 'unknown';
  // A transaction has its errors among its replies.
  const errors = [reply, ...partsOf(reply)];
  if (errors.some((error) => error.startsWith('-INDOUBT '))) return 'unknown';
  return errors.some((error) => NOT_APPLIED.test(error)) ? 'void' : undefined;
}
