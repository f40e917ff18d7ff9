import type { Connection } from '../../../../src/ports/transport.js';
import { redisPassword } from '../../../../src/redis/endpoint/password.js';
import { encoded, endOfReply, type Words } from '../../../redis/support/raw-redis.js';
import { TEST_KEYS } from '../../support/test-keys.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimRandom } from '../world/sim-random.js';
import { SIM_REDIS_PORT } from '../world/sim-redis.js';
import type { SimPorts } from '../world/sim-world.js';

/** Receives the raw reply, or undefined if the connection closed first. */
export type OnReply = (reply: string | undefined) => void;

const POLL_MS = 100;

/**
 * Connects to a random member. A machine that vanishes closes nothing, so the connection is closed when its process is
 * gone. There is no other timeout, so a node that never answers is noticed.
 */
export function dialAnyMember(
  cluster: SimCluster,
  ports: SimPorts,
  random: SimRandom,
  greeting: readonly Words[] = [],
): RedisConnection {
  const { world } = cluster;
  const host = random.pick(cluster.members);
  const node = cluster.node(host);
  const connection = new RedisConnection(ports, host, greeting);
  const poll = (): void => {
    if (!world.isRunning(host) || cluster.node(host) !== node) connection.close();
    if (!connection.isClosed) world.at(world.nowMs + POLL_MS, poll);
  };
  world.at(world.nowMs + POLL_MS, poll);
  return connection;
}

/** An authenticated connection to the Redis endpoint of a simulated node. It never resends a command. */
export class RedisConnection {
  readonly host: string;
  isReady = false;
  isClosed = false;
  /** Resolves once it is ready or closed. */
  readonly settled: Promise<void>;
  /** Receives what comes while no command is unanswered: the messages of a subscription. */
  onPush: ((push: string) => void) | undefined;
  #settle: () => void = () => {};
  readonly #connection: Connection;
  readonly #waiting: OnReply[] = [];
  #received = '';

  /** `greeting` are commands to send after AUTH, before the connection is ready. */
  constructor({ transport }: SimPorts, host: string, greeting: readonly Words[] = [], port: number = SIM_REDIS_PORT) {
    this.host = host;
    this.settled = new Promise((resolve) => {
      this.#settle = resolve;
    });
    this.#connection = transport.connect(
      { host, port },
      {
        onOpen: () => {
          const commands = [['AUTH', redisPassword(TEST_KEYS.client.secret)], ...greeting];
          this.send(commands, (at, reply) => {
            if (reply !== '+OK\r\n') this.close();
            else if (at === commands.length - 1) this.isReady = true;
            if (this.isReady) this.#settle();
          });
        },
        onData: (bytes, _view, start, end) => this.#onData(Buffer.from(bytes.subarray(start, end)).toString('latin1')),
        onClose: () => this.close(),
      },
    );
  }

  /** Commands that are not answered yet. */
  get pending(): number {
    return this.#waiting.length;
  }

  /** Sends commands in one piece. `done` is called once for each, with its index. */
  send(commands: readonly Words[], done: (at: number, reply: string | undefined) => void): void {
    for (const at of commands.keys()) this.#waiting.push((reply) => done(at, reply));
    const bytes = Buffer.from(commands.map(encoded).join(''), 'latin1');
    this.#connection.write(bytes, 0, bytes.length);
  }

  /** Closes its own side, behind all that it has sent. */
  end(): void {
    this.#connection.end();
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.isReady = false;
    this.#connection.destroy();
    this.#settle();
    for (const done of this.#waiting.splice(0)) done(undefined);
  }

  #onData(text: string): void {
    this.#received += text;
    for (let end = endOfReply(this.#received, 0); end !== -1 && !this.isClosed; end = endOfReply(this.#received, 0)) {
      const reply = this.#received.slice(0, end);
      this.#received = this.#received.slice(end);
      const done = reply[0] === '>' ? this.onPush : (this.#waiting.shift() ?? this.onPush);
      if (done === undefined) throw new Error(`${this.host} sent a reply to no command: ${reply}`);
      done(reply);
    }
  }
}
