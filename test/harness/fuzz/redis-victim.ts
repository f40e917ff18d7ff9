import { Rights } from '../../../src/model/rights.js';
import type { Port } from '../../../src/redis/commands/core/command-facts.js';
import { redisPassword } from '../../../src/redis/endpoint/password.js';
import { encoded, type Words } from '../../redis/support/raw-redis.js';
import { RedisConnection } from '../simulator/actors/redis-connection.js';
import { SimCluster } from '../simulator/world/sim-cluster.js';
import { SIM_CLUSTER_PORT, SIM_REDIS_PORT, SIM_SENTINEL_PORT } from '../simulator/world/sim-redis.js';
import { type SimPorts, SimWorld } from '../simulator/world/sim-world.js';
import { TEST_KEYS } from '../support/test-keys.js';
import { checkUnharmed } from './unharmed.js';

const restricted = (id: string, atomicFrom: number) => ({
  id,
  secret: Buffer.alloc(32, id),
  rights: Rights.of(id, { atomicFrom }),
});
const [SHOP, NEIGHBOUR] = [restricted('shop', 32), restricted('neighbour', 48)];
const NUMBERS = { plain: SIM_REDIS_PORT, cluster: SIM_CLUSTER_PORT, sentinel: SIM_SENTINEL_PORT };

/** Of a key that may do everything, and of one with databases of its own. */
export const LOGINS: readonly Words[] = [TEST_KEYS.client, SHOP].map(({ secret }) => ['AUTH', redisPassword(secret)]);

/** The commands that bring a connection into each state after its login, and those that end the state. */
export const STATES: Readonly<Record<string, readonly [enter: readonly Words[], leave?: readonly Words[]]>> = {
  RESP2: [[]],
  RESP3: [[['HELLO', '3']]],
  'subscribed in RESP2': [[['SUBSCRIBE', 'a']]],
  'subscribed in RESP3': [
    [
      ['HELLO', '3'],
      ['PSUBSCRIBE', '*'],
    ],
  ],
  'in MULTI': [[['MULTI']], [['EXEC']]],
  tracking: [
    [
      ['HELLO', '3'],
      ['CLIENT', 'TRACKING', 'ON'],
    ],
  ],
};

export function respOf(commands: readonly Words[]): Uint8Array {
  return Buffer.from(commands.map(encoded).join(''), 'latin1');
}

/** Simulated nodes with all Redis ports. An unexpected error at any of them rejects the call during which it arises. */
export class RedisVictim {
  readonly world: SimWorld = new SimWorld(7);
  readonly cluster: SimCluster;
  readonly #ports: SimPorts;
  #checks = 0;

  constructor(nodes: number, sentinel: true | 'open' = true) {
    const redisKeys = [TEST_KEYS.client, SHOP, NEIGHBOUR];
    const options = { nodes, partitions: 8, redis: true, redisCluster: 'nodes', sentinel, redisKeys } as const;
    this.cluster = new SimCluster(this.world, { ...options, hasUsualFuel: true });
    this.cluster.hasSlowThreads = false;
    this.cluster.start();
    this.cluster.awaitReady();
    this.#ports = this.world.createPorts('stranger', true);
  }

  /** Sends each input over a connection of its own, all at once, and returns what has come back after `waitMs`. */
  async send(port: Port, inputs: readonly Uint8Array[], waitMs: number, host = 'n1'): Promise<string[]> {
    const answers = inputs.map(() => '');
    const connections = inputs.map((input, at) => {
      const connection = this.#ports.transport.connect(
        { host, port: NUMBERS[port] },
        {
          onOpen: () => void connection.write(input, 0, input.length),
          onData: (bytes, _view, start, end) => {
            answers[at] += Buffer.from(bytes.subarray(start, Math.min(end, start + 4096))).toString('latin1');
          },
          onClose: () => {},
        },
      );
      return connection;
    });
    await this.world.play(this.world.nowMs + waitMs);
    for (const connection of connections) connection.destroy();
    checkUnharmed(this.cluster);
    return answers;
  }

  /** Opens connections whose code runs for the commands of others: monitors, subscribers and clients that track keys. */
  listenAt(host: string): void {
    const lines = ['MONITOR', 'PSUBSCRIBE * __key*__:*', 'CLIENT TRACKING ON BCAST'];
    for (const login of [...LOGINS, ['AUTH', redisPassword(NEIGHBOUR.secret)]])
      for (const line of lines) {
        const input = respOf([login, ['HELLO', '3'], line.split(' ')]);
        const connection = this.#ports.transport.connect(
          { host, port: SIM_REDIS_PORT },
          { onOpen: () => void connection.write(input, 0, input.length), onData: () => {}, onClose: () => {} },
        );
      }
  }

  /** Throws unless a client with another access key can write. */
  async checkNeighbour(): Promise<void> {
    const connection = new RedisConnection(this.#ports, 'n1', [['AUTH', redisPassword(NEIGHBOUR.secret)]]);
    const value = `${++this.#checks}`;
    const answered = connection.settled.then(
      () => new Promise((resolve) => connection.send([['SET', 'alive', value]], (_, reply) => resolve(reply))),
    );
    const reply = await this.world.settle(answered, this.world.nowMs + 60_000);
    connection.close();
    if (reply !== '+OK\r\n') throw new Error(`another client is not served: ${reply}`);
  }
}
