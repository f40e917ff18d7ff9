import type { RealNode } from '../../harness/support/real-node.js';
import type { Teardown } from '../../system/e2e/teardown.js';
import { fromResp } from './entry-points.js';
import { clientAt } from './node-client.js';
import type { RawRedis, Words } from './raw-redis.js';

/** A command: its words, or one text with spaces between them. */
type Line = string | Words;

/** A Redis connection with decoded replies. A status is `+text` and an error `-text`. */
export class Connection {
  readonly raw: RawRedis;

  constructor(raw: RawRedis) {
    this.raw = raw;
  }

  async pipeline(...lines: readonly Line[]): Promise<unknown[]> {
    const replies = await this.raw.send(lines.map((line) => (typeof line === 'string' ? line.split(' ') : line)));
    return replies.map(fromResp);
  }

  /** Pipelines the commands, and resolves with the reply to the last one. */
  async ask(...lines: readonly Line[]): Promise<unknown> {
    return (await this.pipeline(...lines)).at(-1);
  }

  async receive(count: number): Promise<unknown[]> {
    return (await this.raw.receive(count)).map(fromResp);
  }

  /** Repeats a command until its reply, as text, matches. */
  async askUntil(line: Line, wanted: RegExp): Promise<void> {
    while (!wanted.test(`${await this.ask(line)}`));
  }
}

export async function connectionAt(t: Teardown, node: RealNode): Promise<Connection> {
  return new Connection(await clientAt(t, node.redisPort));
}

/** One connection for each of the nodes. */
export function connectionsAt(t: Teardown, nodes: readonly RealNode[]): Promise<Connection[]> {
  return Promise.all(nodes.map((node) => connectionAt(t, node)));
}
