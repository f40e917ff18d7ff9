import { type LockEdit, type LockSendersReport, NameMap } from '@memdb/protocol';

/** They take 3 MiB. */
export const TICKETS_KEPT = 20_000;

/** The addresses from which this node has received the latest tickets of locks. A ticket itself has only a random id. */
export class TicketSenders {
  /** By holder. When the newer half is full, the older one is forgotten. */
  #newer: NameMap<string> = new NameMap();
  #older: NameMap<string> = new NameMap();

  /** Hot path. */
  onEdit(verb: LockEdit['verb'], holder: string, address: string): void {
    if (verb === 'leave') this.#newer.delete(holder);
    // An eviction comes from another program.
    else if (verb !== 'evict') this.#newer.set(holder, address);
    if (this.#newer.size === TICKETS_KEPT / 2) [this.#older, this.#newer] = [this.#newer, new NameMap()];
  }

  report(holders: readonly string[]): LockSendersReport {
    return { addresses: holders.map((holder) => this.#newer.get(holder) ?? this.#older.get(holder) ?? null) };
  }
}
