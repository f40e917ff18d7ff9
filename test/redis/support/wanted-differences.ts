import type { Answers } from './same-reply.js';

interface WantedDifference {
  readonly why: string;
  readonly isMeant: (answers: Answers, isNewer: boolean) => boolean;
}

/** What stands for bytes that are no text, in UTF-8. */
const NO_TEXT = '\xef\xbf\xbd';

/** Where MemDB answers otherwise than Redis on purpose. */
const WANTED: readonly WantedDifference[] = [
  {
    why: 'a key has at least one byte',
    isMeant: ({ memdb }) => memdb === '-ERR a key has at least 1 byte\r\n',
  },
  {
    why: 'sums of fractions are exact; Redis computes with binary fractions',
    isMeant: ({ command: [name], memdb, redis }) =>
      ['incrbyfloat', 'increx'].includes(name.toLowerCase()) && areNear(numbersIn(memdb), numbersIn(redis)),
  },
  {
    why: 'GETEX and DELEX refuse wrong arguments whether the key is there or not',
    isMeant: ({ command: [name], memdb, redis }) =>
      ['getex', 'delex'].includes(name.toLowerCase()) &&
      memdb.startsWith('-ERR') &&
      ['$-1\r\n', '_\r\n', ':0\r\n'].includes(redis),
  },
  {
    why: 'a fraction has decimal digits; Redis knows hexadecimal ones and infinity too',
    isMeant: ({ command: [name], memdb }) =>
      ['incrbyfloat', 'increx'].includes(name.toLowerCase()) && memdb.endsWith('is not a valid float\r\n'),
  },
  {
    why: 'the cursor of SCAN is a number; Redis takes no text for 0, and -1 for a large one',
    isMeant: ({ memdb }) => memdb === '-ERR invalid cursor\r\n',
  },
  {
    why: 'an error shows only the text in what was sent',
    isMeant: ({ memdb, redis }) => memdb.startsWith('-ERR') && memdb.includes(NO_TEXT) && redis.startsWith('-ERR'),
  },
  {
    why: 'an error in a script does not name the line',
    isMeant: ({ command: [name], memdb, redis }) =>
      name.toLowerCase() === 'eval' && memdb.startsWith('-') && redis.startsWith(memdb.trimEnd()),
  },
  {
    why: 'conditions of SET exclude each other; newer versions take IFEQ and XX together',
    isMeant: ({ command: [name], memdb }, isNewer) =>
      isNewer && name.toLowerCase() === 'set' && memdb === '-ERR syntax error\r\n',
  },
  {
    why: 'INCREX takes a deadline twice, as SET does',
    isMeant: ({ command: [name], redis }) => name.toLowerCase() === 'increx' && redis === '-ERR syntax error\r\n',
  },
  {
    why: 'a transaction goes on after a MULTI or WATCH inside it, as with Redis; newer versions of Valkey run none of it',
    isMeant: ({ command: [name], redis }, isNewer) =>
      isNewer && name.toLowerCase() === 'exec' && redis.startsWith('-EXECABORT'),
  },
  {
    why: 'newer versions word some errors otherwise, and judge arguments in another order',
    isMeant: ({ memdb, redis }, isNewer) => isNewer && memdb.startsWith('-') && redis.startsWith('-'),
  },
  {
    why: 'a wrong number of arguments is called so in scripts too',
    isMeant: ({ redis }) => redis === '-ERR Wrong number of args calling Redis command from script\r\n',
  },
  {
    why: 'HELLO tells the version and the number of the connection',
    isMeant: ({ command: [name], redis }) => name.toLowerCase() === 'hello' && /^[*%]/.test(redis),
  },
];

/** `isNewer`: the other server is newer than Redis 7.0, whose words MemDB uses. */
export function isWanted(answers: Answers, isNewer: boolean): boolean {
  return WANTED.some(({ isMeant }) => isMeant(answers, isNewer));
}

/** What a reply says, without how long it is. */
function numbersIn(reply: string): readonly number[] {
  return (reply.replaceAll(/\$\d+\r\n/g, '').match(/-?[\d.]+/g) ?? []).map(Number);
}

function areNear(some: readonly number[], others: readonly number[]): boolean {
  const isNear = (one: number, other: number): boolean => Math.abs(one - other) <= 1e-15 * Math.max(1, Math.abs(other));
  return others.length > 0 && others.every((other, at) => isNear(some[at], other));
}
