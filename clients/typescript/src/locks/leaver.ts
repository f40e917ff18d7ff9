import { LOCK_MARGIN, type MemDbError } from '@memdb/protocol';
import type { Host, Party, Plan } from './plan.js';
import type { Ticket } from './tickets.js';

/**
 * Takes a ticket out of its line. Resolves after the first attempt. If that has failed, attempts go on until others would
 * have evicted the ticket.
 */
export function leave(host: Host, ticket: Ticket): Promise<void> {
  return new Promise((resolve) => {
    const endMs = host.ports.clock.monotonicMs() + ticket.leaseMs * LOCK_MARGIN;
    const end = (): void => {
      host.remove(leaver);
      resolve();
    };
    const leaver: Party = {
      review: (plan: Plan) => plan.send(leaver, { verb: 'leave', ticket }, end),
      onFailure: (_error: MemDbError, isFinal: boolean) =>
        isFinal || host.ports.clock.monotonicMs() >= endMs ? end() : resolve(),
      onClientClosed: () => {},
    };
    host.add(leaver);
  });
}
