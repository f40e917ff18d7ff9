import {
  byteText,
  clientOperationId,
  decodeResp,
  encodeCommands,
  Namespace,
  Opcode,
  type RespValue,
  type SerialState,
  textBytes,
} from '@memdb/protocol';
import type { Store } from '../../../src/storage/store.js';
import { BareClient, type BareReply } from '../../harness/simulator/actors/bare-client.js';
import type { Tenancy } from '../../harness/simulator/actors/tenancy.js';
import { hashedKey } from '../../harness/simulator/checks/hashed-key.js';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';
import { SIM_PORT, type SimClusterOptions } from '../../harness/simulator/world/sim-cluster.js';

/** A command: its words, or one text in which blanks separate them. */
type Line = string | readonly string[];

function plain(value: RespValue): unknown {
  if (value instanceof Uint8Array) return byteText(value);
  if (Array.isArray(value)) return value.map(plain);
  return typeof value === 'object' && value !== null ? Object.values(value)[0] : value;
}

/** A cluster, and a program that speaks the bare protocol to the spaces in it. */
export class SpaceStage extends RedisStage {
  #client!: BareClient;
  #logins = 0;

  constructor(options: Partial<SimClusterOptions> = {}) {
    super({ nodes: 3, partitions: 1, hasUsualFuel: true, ...options });
    this.login('n1');
  }

  login(host: string, key?: Tenancy['key']): void {
    const client = new BareClient(this.world.createPorts(`bare${++this.#logins}`), { host, port: SIM_PORT }, key);
    this.world.runUntil(() => client.ready, this.world.nowMs + 1000);
    client.observe(this.#client?.counter ?? 0);
    this.#client = client;
  }

  /** Returns the replies, or the code and message of the request's error. */
  write(space: string, ...lines: Line[]): Promise<unknown[] | string> {
    return this.commands(Opcode.spaceExecute, space, lines);
  }

  read(space: string, ...lines: Line[]): Promise<unknown[] | string> {
    return this.commands(Opcode.spaceQuery, space, lines);
  }

  async commands(opcode: number, key: string, lines: readonly Line[]): Promise<unknown[] | string> {
    const words = lines.map((line) => (typeof line === 'string' ? line.split(' ') : line).map(textBytes));
    const { error, commands } = await this.request(opcode, key, encodeCommands(words, 2));
    return error ? `${error.code}: ${error.message}` : (commands?.replies ?? []).map((one) => plain(decodeResp(one)));
  }

  async request(opcode: number, key: string, value?: Uint8Array): Promise<BareReply> {
    const client = this.#client;
    const isRead = [Opcode.spaceQuery, Opcode.spacePinned, Opcode.query, Opcode.get].some((read) => read === opcode);
    const id = isRead ? undefined : clientOperationId(++client.counter, this.#logins, 1);
    const fields = { namespace: Namespace.key, key: textBytes(key), ttlMs: 0, isRepeated: false, expected: undefined };
    let reply: BareReply | undefined;
    const onReply = (given: BareReply): void => {
      reply = given;
    };
    client.serial(opcode, { ...fields, id, value }, onReply, 9000);
    await this.until(() => reply !== undefined);
    return reply as BareReply;
  }

  pass(ms: number): Promise<void> {
    return this.world.play(this.world.nowMs + ms);
  }

  store(node = 'n1'): Store {
    return this.cluster.node(node).store as Store;
  }

  stateOf(key: string, node = 'n1'): SerialState {
    const store = this.store(node);
    const { hash, view, bytes } = hashedKey(key, store.placement);
    return store.serial.read(Namespace.key, hash, view, 0, bytes.length);
  }
}
