import test from 'ava';
import { TICKETS_KEPT, TicketSenders } from '../../src/inspection/ticket-senders.js';

const holderOf = (number: number): string => `${number}`.padStart(21, '0');

test('a node remembers who has sent a ticket, however many others have come and left', (t) => {
  const senders = new TicketSenders();
  senders.onEdit('join', holderOf(0), 'waiter');
  senders.onEdit('evict', holderOf(0), 'other');
  for (let at = 1; at <= TICKETS_KEPT; at++)
    for (const verb of ['take', 'leave'] as const) senders.onEdit(verb, holderOf(at), 'other');
  t.deepEqual(senders.report([0, 1].map(holderOf)).addresses, ['waiter', null]);
  for (let at = 1; at <= TICKETS_KEPT; at++) senders.onEdit('take', holderOf(at), 'other');
  t.deepEqual(senders.report([0, TICKETS_KEPT].map(holderOf)).addresses, [null, 'other']);
});
