import type { Client } from '@memdb/client';
import { byteText } from '@memdb/protocol';
import { addressIn, placeOf } from '../../migrate/key-address.js';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { isLibrariesKey } from '../../model/libraries-key.js';

/** In these commands the key follows a subcommand. */
const WITH_SUBCOMMAND = /^(memory|object|xgroup|xinfo)$/i;

const prefixes: WeakMap<Client, string> = new WeakMap();

/** The same client with some other methods. */
export function withMethods(client: Client, methods: Partial<Client>): Client {
  return new Proxy(client, {
    get: (target, name) => {
      if (Object.hasOwn(methods, name)) return methods[name as keyof Client];
      // Binds to the real client, because the proxy does not have its private fields.
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

/**
 * A client's calls for gateways take stored keys, and ignore its `keyPrefix`. Commands reach collections through those,
 * and strings through the others, so here both get the prefix.
 */
export function withPrefixedRelay(client: Client, keyPrefix: string): Client {
  const prefix = Buffer.from(keyPrefix);
  const stored = (given: string | Uint8Array): Uint8Array => {
    const key = Buffer.from(given);
    const { database, name } = placeOf({ key });
    if (isAtomicDatabase(database) || isLibrariesKey(key)) return key;
    return addressIn(database, Buffer.concat([prefix, name])).key;
  };
  const prefixed = withMethods(client, {
    relayCommands: (given, commands, ...rest) => {
      const [key, target] = [Buffer.from(given), stored(given)];
      // The keys in a space have no prefix.
      if (key.equals(target) || rest[1]?.space) return client.relayCommands(target, commands, ...rest);
      // The nodes also check the rights to the key as each command names it.
      const renamed = commands.map((words) => {
        const name = byteText(words[0]);
        const at = name === 'eval' ? 3 : WITH_SUBCOMMAND.test(name) ? 2 : 1;
        return at < words.length && key.equals(words[at]) ? words.with(at, target) : words;
      });
      return client.relayCommands(target, renamed, ...rest);
    },
    relayChange: (key, ...rest) => client.relayChange(stored(key), ...rest),
  });
  prefixes.set(prefixed, byteText(prefix));
  return prefixed;
}

export function hasKeyPrefix(client: Client): boolean {
  return prefixes.has(client);
}

/** With one character for each byte; empty for none. */
export function keyPrefixOfClient(client: Client): string {
  return prefixes.get(client) ?? '';
}
