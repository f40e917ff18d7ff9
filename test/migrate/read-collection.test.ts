import test from 'ava';
import { type CollectionReader, openCollection } from '../../src/migrate/read-collection.js';
import { CollectionError } from '../../src/migrate/target/key-commands.js';

const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`);

/** Reads a list from a server that calls `afterRead` after each reply, and whose replies have at most `most` elements. */
async function readList(list: string[], afterRead: () => unknown, most = Number.POSITIVE_INFINITY): Promise<string[]> {
  const read: CollectionReader['read'] = async ([[, first, last]]) => {
    const reply = list.slice(Number(first), Number(last) + 1).map((element) => Buffer.from(element));
    if (reply.length > most) throw new CollectionError('ERR the reply would exceed 32 MiB');
    const type = list.length === 0 ? 'none' : 'list';
    afterRead();
    return [reply, { status: type }];
  };
  const head = { key: Buffer.from('list'), type: 'list', expiresAtMs: undefined } as const;
  const opened = await openCollection(head, { read, has: () => true }, () => 0);
  const found: string[] = [];
  for await (const { elements } of opened?.parts ?? []) found.push(...elements.flat());
  return found;
}

test('a list is read whole, in ranges as short as the limit of a reply demands', async (t) => {
  for (const length of [0, 1, 999, 1000, 1001]) {
    for (const most of [2, 5000]) t.deepEqual(await readList(numbers(length), () => {}, most), numbers(length));
  }
});

test('a list may grow at its end while it is read, but one that shifts or is deleted is refused', async (t) => {
  const [growing, popped, deleted] = [numbers(1500), numbers(1500), numbers(1500)];
  t.deepEqual(await readList(growing, () => growing.push(`${growing.length}`)), numbers(1501));
  await t.throwsAsync(
    readList(popped, () => popped.shift()),
    { message: /elements moved/ },
  );
  await t.throwsAsync(
    readList(deleted, () => deleted.splice(0)),
    { message: /deleted while/ },
  );
});
