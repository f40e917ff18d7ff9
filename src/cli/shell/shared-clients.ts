import type { Client } from '@memdb/client';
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
    return withNoOpClose(await client);
  }) as CliContext['connect'];

  async close(): Promise<void> {
    const ends = [...this.#clients.values()].map((client) => client.then((open) => open.close()));
    await Promise.allSettled(ends);
  }
}

function withNoOpClose(client: Client): Client {
  return new Proxy(client, {
    get: (target, name) => {
      if (name === 'close') return async () => {};
      // Binds to the real client, because the proxy does not have its private fields.
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}
