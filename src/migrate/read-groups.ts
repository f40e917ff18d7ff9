import type { RespValue } from '@memdb/protocol';
import { type ConsumerGroup, idNumber, type PendingEntry, type StreamState } from '../rdb/values.js';
import { streamIdOfNumber } from './collection-part.js';
import { fieldsOf, listOf, textOf } from './replies.js';
import type { KeyCommand } from './target/key-commands.js';

type Read = (commands: readonly KeyCommand[]) => Promise<readonly RespValue[]>;

const PENDING_PER_READ = 5000;

/** Reads a stream's last id and consumer groups from MemDB or Redis. Undefined if `XINFO` does not find it. */
export async function readStreamState(read: Read, nowMs: () => number): Promise<StreamState | undefined> {
  const groups: ConsumerGroup[] = [];
  for (const reply of listOf((await read([['xinfo groups']]))[0])) groups.push(await readGroup(read, reply, nowMs));
  // The last id is read last, so that no group is ahead of it.
  const info = fieldsOf((await read([['xinfo stream']]))[0]);
  if (info.size === 0) return undefined;
  const lastId = textOf(info.get('last-generated-id'));
  const maxDeletedId = textOf(info.get('max-deleted-entry-id')) || undefined;
  return { lastId, entriesAdded: countOf(info.get('entries-added')), maxDeletedId, groups };
}

async function readGroup(read: Read, reply: RespValue, nowMs: () => number): Promise<ConsumerGroup> {
  const fields = fieldsOf(reply);
  const name = textOf(fields.get('name'));
  const pending: PendingEntry[] = [];
  for (let from: string | undefined = '-'; from !== undefined;) {
    const rows: readonly RespValue[] = listOf((await read([['xpending', name, from, '+', PENDING_PER_READ]]))[0]);
    const readAtMs = Math.floor(nowMs());
    for (const [id, consumer, idleMs, deliveries] of rows.map(listOf)) {
      const deliveredAtMs = readAtMs - Math.max(0, Number(idleMs));
      pending.push({ id: textOf(id), consumer: textOf(consumer), deliveredAtMs, deliveries: Number(deliveries) });
    }
    from = rows.length < PENDING_PER_READ ? undefined : streamIdOfNumber(idNumber(pending[pending.length - 1].id) + 1n);
  }
  const [consumers] = await read([['xinfo consumers', name]]);
  return {
    name,
    lastId: textOf(fields.get('last-delivered-id')),
    entriesRead: countOf(fields.get('entries-read')),
    consumers: listOf(consumers).map((consumer) => textOf(fieldsOf(consumer).get('name'))),
    pending,
  };
}

function countOf(reply: RespValue | undefined): number | undefined {
  return typeof reply === 'number' && reply >= 0 ? reply : undefined;
}
