import { type Client, MemDbError } from '@memdb/client';
import { byteText, type RespValue } from '@memdb/protocol';
import { withRetries } from './attempt.js';
import { isPartType, type PartType } from './collection-part.js';
import type { KeyEntry } from './entry.js';
import type { KeyAddress } from './key-address.js';
import { CollectionError, KeyCommands } from './key-commands.js';
import { type OpenedCollection, openCollection } from './read-collection.js';

/** Reads a key of the cluster, whatever its type. Undefined if it is absent. */
export async function readKey(
  client: Client,
  address: KeyAddress,
  timeoutMs: number,
): Promise<KeyEntry | OpenedCollection | undefined> {
  const { key, database } = address;
  const commands = new KeyCommands(client, timeoutMs, database === undefined ? undefined : { database });
  const plain = database === undefined ? await readString(client, key, timeoutMs) : 'collection';
  if (plain !== 'collection') return plain;
  // Unlike GET, MGET does not fail for a collection.
  const [typeReply, expiry, values] = await commands.read(key, [['type'], ['pexpiretime'], ['mget']]);
  const type = statusOf(typeReply);
  const found = { ...address, expiresAtMs: expiry === -1 ? undefined : Number(expiry) };
  if (type === 'none') return undefined;
  if (type === 'string') return { kind: 'key', ...found, value: (values as Uint8Array[])[0] };
  if (isPartType(type)) return openKey(commands, found, type);
  throw new CollectionError(`this version of memdb does not know its type, ${type}`);
}

/** Reads a stored key with a plain `get`. Undefined if it is absent. */
export async function readString(
  client: Client,
  key: Uint8Array,
  timeoutMs: number,
): Promise<KeyEntry | 'collection' | undefined> {
  try {
    const { bytes, expiresAt } = await withRetries(() => client.getVersion(key, { timeoutMs, consistency: 'quorum' }));
    return bytes && { kind: 'key', key, value: bytes, expiresAtMs: expiresAt?.getTime() };
  } catch (error) {
    if (error instanceof MemDbError && error.code === 'wrong-type') return 'collection';
    throw error;
  }
}

async function openKey(
  commands: KeyCommands,
  found: KeyAddress & Pick<KeyEntry, 'expiresAtMs'>,
  type: PartType,
): Promise<OpenedCollection> {
  const { key } = found;
  const [read] = type === 'stream' ? await commands.read(key, [['memdb.xread', '$', 1]]) : [];
  const lastId = (read as [Uint8Array] | undefined)?.[0];
  return openCollection({ ...found, type, ...(lastId && { lastId: byteText(lastId) }) }, async (command) => {
    const [reply, typeNow] = await commands.read(key, [command, ['type']]);
    return { reply, type: statusOf(typeNow) };
  });
}

function statusOf(reply: RespValue): string {
  return (reply as { readonly status: string }).status;
}
