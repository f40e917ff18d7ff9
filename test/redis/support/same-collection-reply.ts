import { partsOf } from './raw-redis.js';
import type { Answers } from './same-reply.js';

/** Replies are compared byte for byte, except where Redis promises no order, or leaves the choice to chance. */

type Normalize = (reply: string) => string;

const headOf = (reply: string): string => reply.slice(0, reply.indexOf('\r'));

/** Sorts the items of a reply, in groups of `size`. */
function inAnyOrder(size: number): Normalize {
  return (reply) => {
    const parts = partsOf(reply);
    const groups = parts.flatMap((_, at) => (at % size === 0 ? [parts.slice(at, at + size).join('')] : []));
    return parts.length === 0 ? reply : headOf(reply) + groups.sort().join('');
  };
}

function scanned(size: number): Normalize {
  return (reply) => {
    const [cursor, items] = partsOf(reply);
    return items === undefined ? reply : cursor + inAnyOrder(size)(items);
  };
}

/** Keeps only the types and the lengths of arrays. */
function shapeOf(reply: string): string {
  if (reply[0] === ',' || /^\$\d/.test(reply)) return reply[0];
  return headOf(reply) + partsOf(reply).map(shapeOf).join('');
}

const NORMALIZERS: Readonly<Record<string, Normalize>> = {
  hgetall: inAnyOrder(2),
  hscan: scanned(2),
  scan: scanned(1),
  sscan: scanned(1),
  zscan: scanned(2),
  ...Object.fromEntries(
    'keys hkeys hvals smembers spop sunion sinter sdiff'.split(' ').map((name) => [name, inAnyOrder(1)]),
  ),
  ...Object.fromEntries(['hrandfield', 'srandmember', 'zrandmember'].map((name) => [name, shapeOf])),
};

/**
 * Redis 7.0 prints a score with 17 digits. MemDB prints the shortest text of the same number, as 7.2 does, and has no
 * minus zero.
 */
function withShortScores(reply: string): string {
  const number = /(?:\$\d+\r\n|,)(-0|-?\d+(?:\.\d+)?e[+-]\d+|-?\d+\.\d+|-?\d{16,})\r\n/g;
  return reply.replaceAll(number, (whole, text) => {
    const short = `${Number(text)}`;
    return whole[0] === ',' ? `,${short}\r\n` : `$${short.length}\r\n${short}\r\n`;
  });
}

export function isSameCollectionReply({ command, memdb, redis }: Answers): boolean {
  if (memdb === redis) return true;
  const name = command[0].toLowerCase();
  const [ours, theirs] = [memdb, redis]
    .map((reply) => (/^b?z/.test(name) ? withShortScores(reply) : reply))
    .map((reply) => NORMALIZERS[name]?.(reply) ?? reply);
  return ours === theirs || (memdb.startsWith('-') && isSameError(memdb, redis));
}

function isSameError(memdb: string, redis: string): boolean {
  // MemDB checks all arguments before it looks at the key.
  if (redis.startsWith('-WRONGTYPE')) return memdb.startsWith('-ERR');
  // MemDB has Valkey's wording.
  if (redis.startsWith('-ERR Unbalanced XREAD')) return memdb.startsWith("-ERR Unbalanced 'xread'");
  return redis.startsWith('-ERR Wrong number of args calling') && memdb.startsWith('-ERR Wrong number of args calling');
}
