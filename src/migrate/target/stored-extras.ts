import { byteText, SpaceCommand } from '@memdb/protocol';
import { listOf } from '../replies.js';
import { idOfExtra } from '../space-extras.js';
import { KeyCommands, orThrow } from './key-commands.js';
import type { ReadOptions } from './read-options.js';
import { readSpace } from './read-space.js';
import { hasExtras } from './space-formats.js';

/** The ids of the extras that a space of the cluster has. Jobs move between the pages of a listing, so it reads them from one moment. */
export async function readExtraIds(options: ReadOptions, key: Uint8Array): Promise<Set<string>> {
  if (!hasExtras(options)) return new Set();
  const commands = new KeyCommands(options.client, options.timeoutMs, 'space');
  const [size, indexes] = orThrow(await commands.query(key, [[SpaceCommand.size], [SpaceCommand.indexes]]));
  const [, , , jobs = 0, receipts = 0] = listOf(size).map(Number);
  const definitions = listOf(indexes).map((index) => byteText(listOf(index)[0] as Uint8Array));
  const ids = new Set(definitions.map((definition) => idOfExtra({ kind: 'index', definition, bytes: 0 })));
  if (jobs + receipts > 0)
    for await (const part of (await readSpace(options, key))?.parts ?? [])
      for (const extra of part.kind === 'space' ? part.extras : []) ids.add(idOfExtra(extra));
  return ids;
}
