import {
  type CommandWords,
  decodeLockEdits,
  encodeCommands,
  type LockEdit,
  lockEditCommand,
  viewOf,
} from '@memdb/protocol';
import test from 'ava';
import { TICKETS_KEPT, TicketSenders } from '../../src/inspection/ticket-senders.js';

const holderOf = (number: number): string => `${number}`.padStart(21, '0');
const edit = (verb: LockEdit['verb'], number: number): LockEdit => ({
  verb,
  ticket: { holder: holderOf(number), nonce: 'n', leaseMs: 100 },
});

test('a node remembers who has sent a ticket, however many others have come and left', (t) => {
  const senders = new TicketSenders();
  senders.note([edit('join', 0)], 'waiter');
  senders.note([edit('evict', 0)], 'other');
  for (let at = 1; at <= TICKETS_KEPT; at++) senders.note([edit('take', at), edit('leave', at)], 'other');
  t.deepEqual(senders.report([0, 1].map(holderOf)).addresses, ['waiter', null]);
  for (let at = 1; at <= TICKETS_KEPT; at++) senders.note([edit('take', at)], 'other');
  t.deepEqual(senders.report([0, TICKETS_KEPT].map(holderOf)).addresses, [null, 'other']);
});

test("a lock's edits are found also behind a client's rights, and in no other commands", (t) => {
  const decode = (...commands: CommandWords[]): unknown => {
    const bytes = encodeCommands(commands, 2);
    return decodeLockEdits(bytes, viewOf(bytes), 0, bytes.length);
  };
  const words = (...texts: string[]): CommandWords => texts.map((text) => Buffer.from(text));
  const command = lockEditCommand(Buffer.from('report'), [edit('join', 1)]);
  t.deepEqual(decode(command), [edit('join', 1)]);
  t.deepEqual(decode(words('memdb.rights', 'shop:'), command), [edit('join', 1)]);
  t.is(decode(words('rpush', 'list', `[${'1'.repeat(5000)}]`)), undefined);
  for (const text of ['[null]', '[{}]', ']']) t.is(decode([...command.slice(0, -1), ...words(text)]), undefined);
});
