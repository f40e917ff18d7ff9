import { Buffer } from 'node:buffer';
import { MemDbError } from '@memdb/protocol';
import type { Random } from '../ports.js';
import { readText, textOf } from '../request/text.js';

export type { LockEdit as Edit, LockTicket as Ticket } from '@memdb/protocol';

export function noLockError(key: Uint8Array): MemDbError {
  const name = JSON.stringify(textOf(key));
  return new MemDbError('wrong-type', `The key ${name} holds something else than a lock; choose another name.`);
}

const DIGITS = Buffer.from('0123456789abcdefghijklmnopqrstuvwxyz');
const DIGITS_PER_WORD = 7;
const ID = Buffer.alloc(3 * DIGITS_PER_WORD);

/** Of up to three words. Its length is fixed, since a node whose memory is full takes only writes that grow no value. Hot path. */
export function randomId(random: Random, words: number): string {
  for (let word = 1; word <= words; word++) {
    let rest = random.uint32();
    for (let at = 1; at <= DIGITS_PER_WORD; at++, rest = (rest / 36) >>> 0)
      ID[DIGITS_PER_WORD * word - at] = DIGITS[rest % 36] as number;
  }
  return readText(ID, 0, DIGITS_PER_WORD * words);
}
