/** Fail-over for ioredis without a load balancer: each attempt to connect goes to the next node. */
import { createConnection, type Socket } from 'node:net';
import { AbstractConnector, type RedisOptions } from 'ioredis';

const disconnectTimeoutMs = 2_000;
const reconnectMs = 100;

/** Options of ioredis that leave the types of its replies as they are. */
export type ConnectionOptions = Omit<RedisOptions, 'replyMapping'>;

/** `urls` are what `memdb redis-url` prints for each node, without TLS. */
export function anyNode(urls: readonly URL[]): ConnectionOptions {
  let connections = 0;
  class NextNode extends AbstractConnector {
    #attempts = connections++;

    constructor() {
      super(disconnectTimeoutMs);
    }

    async connect(): Promise<Socket> {
      const { hostname, port } = urls[this.#attempts++ % urls.length];
      this.connecting = true;
      this.stream = createConnection({ host: hostname, port: Number(port) });
      return this.stream;
    }
  }
  const [{ username, password }] = urls;
  return { Connector: NextNode, username, password, retryStrategy: () => reconnectMs };
}
