import type { Client } from '@memdb/client';
import { withMethods } from '../cluster/client-views.js';
import type { CliContext } from '../context/cli-context.js';

/** Keeps clients connected from one shell command to the next, one for each URL, role and timeout. */
export class SharedClients {
  readonly #connect: CliContext['connect'];
  readonly #clients: Map<string, Promise<Client>> = new Map();

  constructor(connect: CliContext['connect']) {
    this.#connect = connect;
  }

  /** Like the client's `connect`, but `close` on the result does nothing. */
  readonly connect = (async (url, options) => {
    const name = JSON.stringify([url, options?.role, options?.timeoutMs]);
    let client = this.#clients.get(name);
    if (client === undefined) {
      client = this.#connect(url as string, options);
      this.#clients.set(name, client);
      // The next command tries again.
      client.catch(() => this.#clients.delete(name));
    }
    return withMethods(await client, { close: async () => {} });
  }) as CliContext['connect'];

  async close(): Promise<void> {
    const ends = [...this.#clients.values()].map((client) => client.then((open) => open.close()));
    await Promise.allSettled(ends);
  }
}
