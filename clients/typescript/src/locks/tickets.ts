import { MemDbError } from '@memdb/protocol';
import type { Random } from '../ports.js';
import { textOf } from '../request/text.js';

export type { LockEdit as Edit, LockTicket as Ticket } from '@memdb/protocol';

export function noLockError(key: Uint8Array): MemDbError {
  const name = JSON.stringify(textOf(key));
  return new MemDbError('wrong-type', `The key ${name} holds something else than a lock; choose another name.`);
}

/** Its length is fixed, since a node whose memory is full takes only writes that grow no value. */
export function randomId(random: Random, words: number): string {
  return Array.from({ length: words }, () => random.uint32().toString(36).padStart(7, '0')).join('');
}
