import { latin1Of } from '../../../model/page.js';
import type { Database } from '../core/command-context.js';
import { decodedReply, EncodedReply, type Reply } from '../core/reply.js';

/** A door reads these replies of a proposer without `decodedReply`, since they may be long. */

const [LF, ARRAY, BULK] = Buffer.from('\n*$');
const WORDS_PER_TURN = 16_384;

/** The bytes of an array after its first line. Throws an error reply. */
function itemsOf(reply: Reply): Uint8Array {
  if (reply instanceof EncodedReply && reply.bytes[0] === ARRAY)
    return reply.bytes.subarray(reply.bytes.indexOf(LF) + 1);
  decodedReply(reply);
  throw new Error('a proposer has not replied with an array');
}

/** The number or string at `at`, as text, and where the next item begins. */
function wordAt(bytes: Uint8Array, at: number): readonly [word: string, next: number] {
  const next = bytes.indexOf(LF, at) + 1;
  if (next === 0) throw new Error('the reply of a proposer is cut short');
  const line = latin1Of(bytes, at + 1, next - 2);
  return bytes[at] === BULK ? [latin1Of(bytes, next, next + Number(line)), next + Number(line) + 2] : [line, next];
}

/** An array of numbers and strings. */
export async function wordsOfReply(reply: Reply, database: Pick<Database, 'pause'>): Promise<string[]> {
  const bytes = itemsOf(reply);
  const words: string[] = [];
  for (let at = 0; at < bytes.length;) {
    const [word, next] = wordAt(bytes, at);
    if (words.push(word) % WORDS_PER_TURN === 0) await database.pause();
    at = next;
  }
  return words;
}

/** A pair of a string and an array. That stays encoded, unless it is empty. */
export function wordAndListOf(reply: Reply): readonly [word: string, list: EncodedReply | readonly []] {
  const bytes = itemsOf(reply);
  const [word, next] = wordAt(bytes, 0);
  return [word, wordAt(bytes, next)[0] === '0' ? [] : new EncodedReply(bytes.subarray(next))];
}
