import { byteText, type CommandsReply, type CommandWords, textBytes } from '@memdb/protocol';
import { Adoption } from '../../../../../src/redis/commands/keys/roots.js';
import { shortened } from './words.js';

/** Stands in for the cluster that a restore writes collections to. The root of a staging key is that key's name. */
export class RestoredCollections {
  /** By key: its elements, or its names with their values or scores. */
  readonly contents: Map<string, string[]> = new Map();

  readonly relayCommands = (_key: unknown, commands: readonly CommandWords[]): Promise<CommandsReply> => {
    const replies = commands.map((words) => textBytes(this.#run(words.map(byteText))));
    return Promise.resolve({ applied: true, replies, messages: [] });
  };

  #run([name, key, ...given]: readonly string[]): string {
    const { contents } = this;
    if (name === 'memdb.root') return `*5\r\n$${key.length}\r\n${key}\r\n${':1\r\n'.repeat(4)}`;
    if (name === 'memdb.adopt') {
      contents.set(key, contents.get(given[0]) ?? []);
      return `:${Adoption.done}\r\n`;
    }
    if (name === 'del') contents.delete(key);
    else if (/^(rpush|hset|zadd)$/.test(name)) {
      const words = given.map((word, at) => shortened(name === 'zadd' ? given[at ^ 1] : word));
      contents.set(key, [...(contents.get(key) ?? []), ...words]);
    } else if (!/^(pexpiretime|sismember|pexpire|pexpireat)$/.test(name)) throw new Error(`a restore sends ${name}`);
    return ':1\r\n';
  }
}
