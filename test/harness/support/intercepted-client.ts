import type { Client } from '@memdb/client';
import { byteText } from '@memdb/protocol';
import { placeOf } from '../../../src/migrate/key-address.js';

/** A client that calls `before` ahead of each step of commands, with their names and their database. */
export function intercepted(client: Client, before: (names: string[], database: number) => unknown): Client {
  const relayCommands: Client['relayCommands'] = async (key, commands, ...rest) => {
    await before(
      commands.map(([name]) => byteText(name)),
      placeOf({ key: Buffer.from(key) }).database,
    );
    return client.relayCommands(key, commands, ...rest);
  };
  return new Proxy(client, {
    get: (real, name) => {
      const member = name === 'relayCommands' ? relayCommands : Reflect.get(real, name);
      return typeof member === 'function' ? member.bind(real) : member;
    },
  });
}
