import type { Client } from '@memdb/client';
import { decodeResp, type RespValue, textBytes } from '@memdb/protocol';
import { withRetries } from './attempt.js';

/** A Redis command without its key: the name and the other arguments. A string has one character for each byte. */
export type KeyCommand = readonly [name: string, ...rest: (string | number | Uint8Array)[]];

/** Says why one collection cannot be read or written. Other keys are not concerned. */
export class CollectionError extends Error {}

/** Runs Redis commands on keys of the cluster. The commands of one call run in one step. */
export class KeyCommands {
  readonly #client: Client;
  readonly #timeoutMs: number;

  constructor(client: Client, timeoutMs: number) {
    this.#client = client;
    this.#timeoutMs = timeoutMs;
  }

  /** Returns the replies. Throws `CollectionError` if one is an error. */
  read(key: Uint8Array, commands: readonly KeyCommand[]): Promise<RespValue[]> {
    return this.#run(key, commands, false);
  }

  /** Like `read`. The commands take effect at most once; one that fails does not undo the others. */
  write(key: Uint8Array, commands: readonly KeyCommand[]): Promise<RespValue[]> {
    return this.#run(key, commands, true);
  }

  async #run(key: Uint8Array, commands: readonly KeyCommand[], isWrite: boolean): Promise<RespValue[]> {
    const words = commands.map(([name, ...rest]) =>
      [name, key, ...rest].map((word) => (word instanceof Uint8Array ? word : textBytes(`${word}`))),
    );
    const options = { timeoutMs: this.#timeoutMs };
    const { replies } = await withRetries(() => this.#client.relayCommands(key, words, isWrite, options));
    return replies.map((bytes) => {
      const reply = decodeResp(bytes);
      if (reply !== null && typeof reply === 'object' && 'error' in reply) throw new CollectionError(reply.error);
      return reply;
    });
  }
}
