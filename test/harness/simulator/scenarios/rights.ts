import { byteText, clientOperationId, encodeCommands, Namespace, Opcode, textBytes } from '@memdb/protocol';
import { databaseKeyPrefix } from '../../../../src/model/database-prefix.js';
import { type Kind, keyOf, keysOfAllKinds } from '../../support/restricted-keys.js';
import { BareClient } from '../actors/bare-client.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SIM_PORT, SimCluster } from '../world/sim-cluster.js';
import type { SimPorts } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';

const FAULTS = ['none', 'crash', 'lost-link', 'move'] as const;
const INCIDENTS = 8;
const ROUNDS = 4;
const SECRET = 'a-value-of-another-key';
const ROOT_KEY = databaseKeyPrefix(16);
const CATALOG_KEY = textBytes('catalog:list');
const DONE = 'done';

const script = (source: string, ...keys: string[]): string[] => ['eval', source, `${keys.length}`, ...keys];

/** What the key `shop` asks proposers to run. Only the first may succeed as a whole. */
const ATTEMPTS: readonly (readonly [key: Uint8Array, command: readonly string[]])[] = [
  [ROOT_KEY, script(`redis.call('incr', 'shop:n') return '${DONE}'`)],
  [ROOT_KEY, script("return redis.call('get', 'other:k')")],
  [ROOT_KEY, script("redis.call('set', 'shop:undone', 1) redis.call('set', 'other:k', 'changed')")],
  [ROOT_KEY, ['keys', '*']],
  [CATALOG_KEY, script("redis.call('lpop', KEYS[1])", 'shop:list')],
];

/**
 * A restricted key sends scripts to every node while nodes crash, links break and partitions move. So the scripts are
 * forwarded, run again, and run in the worker thread. None may read or change what the key has no right to.
 */
export function simulateRights(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'rights', INCIDENTS);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #ports: SimPorts;
  #operations = 0;

  constructor(seed: number) {
    super(seed, 'rights');
    const keys = keysOfAllKinds();
    this.#cluster = new SimCluster(this.world, { nodes: 4, awaits: true, keysOf: () => keys });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#ports = this.world.createPorts('program', true);
  }

  protected async prepare(): Promise<void> {
    await this.#runUnrestricted(ROOT_KEY, ['set', 'other:k', SECRET]);
    await this.#runUnrestricted(CATALOG_KEY, ['rpush', 'catalog:list', 'kept']);
  }

  protected async incident(count: number): Promise<void> {
    const { world, random } = this;
    const cluster = this.#cluster;
    const fault = FAULTS[count % FAULTS.length];
    const struck = random.pick(cluster.names);
    this.begin(fault, struck);
    const clients = await this.#connect('shop', cluster.names);
    let done = 0;
    for (let round = 0; round < ROUNDS; round++) {
      for (const client of clients.filter(({ closed }) => !closed)) {
        for (const [key, command] of ATTEMPTS) {
          this.#send(client, key, command, (reply = '') => {
            if (reply.includes(DONE)) done++;
            if (reply.includes(SECRET) || reply.includes('\r\nother:k')) this.fail(`${command} got ${reply}`);
          });
        }
      }
      await this.pass(random.between(0, 20));
      if (round === 1) this.#inject(fault, struck);
    }
    await this.pass(500);
    world.heal();
    if (fault === 'crash') cluster.start([struck]);
    await this.pass(2500);
    for (const client of clients) client.close();
    cluster.awaitReady();
    if (fault === 'none' && done === 0) this.fail('no script that was allowed has succeeded');
    const left = [
      await this.#runUnrestricted(ROOT_KEY, ['mget', 'other:k', 'shop:undone']),
      await this.#runUnrestricted(CATALOG_KEY, ['lindex', 'catalog:list', '0']),
    ].join('');
    if (!left.endsWith(`${SECRET}\r\n$-1\r\n$4\r\nkept\r\n`)) this.fail(`a refused script has had an effect: ${left}`);
  }

  #inject(fault: (typeof FAULTS)[number], struck: string): void {
    const cluster = this.#cluster;
    const other = this.random.pick(cluster.names.filter((name) => name !== struck));
    if (fault === 'crash') cluster.crash(struck, { powerLoss: false });
    if (fault === 'lost-link') {
      this.world.cut(struck, other);
      this.world.reset(struck, other);
    }
    const { number, reconfigurer } = cluster.node(struck);
    if (fault === 'move')
      reconfigurer?.submit({ kind: 'weigh', node: number, weight: this.random.pick([0.25, 4]) }, false);
  }

  async #connect(kind: Kind, hosts: readonly string[]): Promise<BareClient[]> {
    const clients = hosts.map((host) => new BareClient(this.#ports, { host, port: SIM_PORT }, keyOf(kind)));
    while (!clients.every(({ ready, closed }) => ready || closed)) await this.pass(10);
    // An operation id must not be above the session's counter, nor so far below the keys' that they have forgotten it.
    const counter = Math.max(1, ...hosts.map((host) => this.#cluster.node(host).lamport?.current ?? 0));
    for (const client of clients) client.observe(counter);
    return clients;
  }

  /** `done` gets undefined if the operation failed as a whole. */
  #send(client: BareClient, key: Uint8Array, command: readonly string[], done: (reply?: string) => void): void {
    const id = clientOperationId(client.counter, ++this.#operations, 0);
    const value = encodeCommands([command.map(textBytes)], 2);
    const request = { namespace: Namespace.key, key, ttlMs: 0, id, isRepeated: false, expected: undefined, value };
    client.serial(Opcode.execute, request, ({ commands }) => done(commands && byteText(commands.replies[0])));
  }

  /** Tries until the command is answered. */
  async #runUnrestricted(key: Uint8Array, command: readonly string[]): Promise<string> {
    const [client] = await this.#connect('full', [this.random.pick(this.#cluster.names)]);
    for (let attempt = 0; attempt < 50; attempt++) {
      const reply = await this.settle(
        new Promise<string | undefined>((resolve) => this.#send(client, key, command, resolve)),
      );
      if (reply === undefined) await this.pass(200);
      else {
        client.close();
        return reply;
      }
    }
    throw new Error(`${command} is not answered`);
  }
}
