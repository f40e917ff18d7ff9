import { type Client, MemDbError } from '@memdb/client';
import type { RespValue } from '@memdb/protocol';
import { ATTEMPTS_MAX, withRetries } from './attempt.js';
import type { KeyEntry } from './entry.js';
import { CollectionError, KeyCommands } from './key-commands.js';
import { isCollectionType, type OpenedCollection, openCollection } from './read-collection.js';

/** Reads a key of the cluster, whatever its type. Undefined if it is absent. */
export async function readKey(
  client: Client,
  key: Uint8Array,
  timeoutMs: number,
): Promise<KeyEntry | OpenedCollection | undefined> {
  const commands = new KeyCommands(client, timeoutMs);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    try {
      const { bytes, expiresAt } = await withRetries(() =>
        client.getVersion(key, { timeoutMs, consistency: 'quorum' }),
      );
      return bytes && { kind: 'key', key, value: bytes, expiresAtMs: expiresAt?.getTime() };
    } catch (error) {
      if (!(error instanceof MemDbError) || error.code !== 'wrong-type') throw error;
    }
    const [typeReply, expiry] = await commands.read(key, [['type'], ['pexpiretime']]);
    const type = statusOf(typeReply);
    if (type === 'none') return undefined;
    if (!isCollectionType(type)) continue;
    return openCollection({ key, type, expiresAtMs: expiry === -1 ? undefined : Number(expiry) }, async (command) => {
      const [reply, typeNow] = await commands.read(key, [command, ['type']]);
      return { reply, type: statusOf(typeNow) };
    });
  }
  throw new CollectionError('its type changes all the time, or this version of memdb does not know it');
}

function statusOf(reply: RespValue): string {
  return (reply as { readonly status: string }).status;
}
