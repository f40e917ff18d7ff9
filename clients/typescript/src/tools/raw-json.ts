import { type Queue, type QueueOptions, queue } from '../databases/jobs/queue.js';
import { JsonCodec } from '../databases/json-codec.js';
import { type Table, table } from '../databases/tables/table.js';
import type { Indexes } from '../databases/tables/table-types.js';

/** Queues and tables for the manager, which passes on the JSON of other programs with all its digits. */

/** Takes JSON as text, and gives it as bytes. */
class RawCodec extends JsonCodec<unknown, unknown> {
  override encode(given: unknown): string {
    return given as string;
  }

  override decode(bytes: Uint8Array | undefined): Uint8Array | undefined {
    return bytes;
  }
}
const RAW_CODEC = new RawCodec(undefined);

/** Throws MemDbError. */
export function rawQueue(name: string, options?: QueueOptions): Queue<Uint8Array, string> {
  return { ...queue<Uint8Array, string>(name, undefined, options), codec: RAW_CODEC };
}

/** Throws MemDbError. */
export function rawTable(
  name: string | { readonly prefix: string },
  indexes: Indexes<unknown>,
): Table<Uint8Array, unknown, Indexes<unknown>> {
  return Object.assign(table<Uint8Array, unknown, Indexes<unknown>>(name, undefined, indexes), { codec: RAW_CODEC });
}
