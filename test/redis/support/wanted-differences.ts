import type { Answers } from './same-reply.js';

interface WantedDifference {
  readonly why: string;
  readonly matches: (answers: Answers, isNewer: boolean) => boolean;
}

/** The Unicode replacement character, in UTF-8. */
const REPLACEMENT_CHARACTER = '\xef\xbf\xbd';

/** Intentional differences between the replies of MemDB and Redis. */
const WANTED: readonly WantedDifference[] = [
  {
    why: 'a key has at least one byte',
    matches: ({ memdb }) => memdb === '-ERR a key has at least 1 byte\r\n',
  },
  {
    why: 'decimal sums are exact; Redis uses binary floating point',
    matches: ({ command: [name], memdb, redis }) =>
      ['incrbyfloat', 'increx'].includes(name.toLowerCase()) && areNear(numbersIn(memdb), numbersIn(redis)),
  },
  {
    why: 'GETEX and DELEX refuse invalid arguments even if the key is absent',
    matches: ({ command: [name], memdb, redis }) =>
      ['getex', 'delex'].includes(name.toLowerCase()) &&
      memdb.startsWith('-ERR') &&
      ['$-1\r\n', '_\r\n', ':0\r\n'].includes(redis),
  },
  {
    why: 'floats must be decimal; Redis also accepts hexadecimal and infinity',
    matches: ({ command: [name], memdb }) =>
      ['incrbyfloat', 'increx'].includes(name.toLowerCase()) && memdb.endsWith('is not a valid float\r\n'),
  },
  {
    why: 'a SCAN cursor must be digits; Redis reads an empty one as 0, and -1 as a large number',
    matches: ({ memdb }) => memdb === '-ERR invalid cursor\r\n',
  },
  {
    why: 'an error message replaces quoted bytes that are not UTF-8',
    matches: ({ memdb, redis }) =>
      memdb.startsWith('-ERR') && memdb.includes(REPLACEMENT_CHARACTER) && redis.startsWith('-ERR'),
  },
  {
    why: 'an error in a script does not name the line',
    matches: ({ command: [name], memdb, redis }) =>
      name.toLowerCase() === 'eval' && memdb.startsWith('-') && redis.startsWith(memdb.trimEnd()),
  },
  {
    why: 'conditions of SET exclude each other; newer versions take IFEQ and XX together',
    matches: ({ command: [name], memdb }, isNewer) =>
      isNewer && name.toLowerCase() === 'set' && memdb === '-ERR syntax error\r\n',
  },
  {
    why: 'INCREX accepts a repeated expiry option, as SET does',
    matches: ({ command: [name], redis }) => name.toLowerCase() === 'increx' && redis === '-ERR syntax error\r\n',
  },
  {
    why: 'as in Redis, a nested MULTI or WATCH does not abort a transaction; in newer Valkey versions it does',
    matches: ({ command: [name], redis }, isNewer) =>
      isNewer && name.toLowerCase() === 'exec' && redis.startsWith('-EXECABORT'),
  },
  {
    why: 'newer versions word some errors differently, and validate arguments in another order',
    matches: ({ memdb, redis }, isNewer) => isNewer && memdb.startsWith('-') && redis.startsWith('-'),
  },
  {
    why: "an arity error in a script has Valkey's wording",
    matches: ({ redis }) => redis === '-ERR Wrong number of args calling Redis command from script\r\n',
  },
  {
    why: 'HELLO returns the server version and the connection id',
    matches: ({ command: [name], redis }) => name.toLowerCase() === 'hello' && /^[*%]/.test(redis),
  },
];

/** `isNewer`: the other server is newer than Redis 7.0, whose messages MemDB uses. */
export function isWanted(answers: Answers, isNewer: boolean): boolean {
  return WANTED.some(({ matches }) => matches(answers, isNewer));
}

/** The numbers in a reply, without its length prefixes. */
function numbersIn(reply: string): readonly number[] {
  return (reply.replaceAll(/\$\d+\r\n/g, '').match(/-?[\d.]+/g) ?? []).map(Number);
}

function areNear(some: readonly number[], others: readonly number[]): boolean {
  const isNear = (one: number, other: number): boolean => Math.abs(one - other) <= 1e-15 * Math.max(1, Math.abs(other));
  return others.length > 0 && others.every((other, at) => isNear(some[at], other));
}
