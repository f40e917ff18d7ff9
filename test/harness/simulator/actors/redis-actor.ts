import type { Words } from '../../../redis/support/raw-redis.js';
import { OK, PEEK, type RedisInput, SWAP, UNLOCK } from '../checks/redis-model.js';
import type { Actor, WorkloadContext } from '../run/workload.js';
import type { SimRandom } from '../world/sim-random.js';
import type { SimPorts } from '../world/sim-world.js';
import { dialAnyMember, RedisConnection } from './redis-connection.js';

const PIPELINE_MAX = 6;
/** A client sends no more while so many commands are unanswered. */
const PENDING_MAX = 4;
/** Lock lifetimes, from shorter than a retry to longer than a node stays cut off. */
const LOCK_TTLS_MS = [40, 400, 2500, 6000];
/** Time between WATCH and EXEC. */
const THINK_MS = [0, 5, 60];
const POLL_MS = 100;
const FINAL_READS_MS = 20_000;

/** A command or transaction, and what to do with its reply. */
interface Call {
  readonly key: string;
  readonly input: RedisInput;
  readonly onReply?: (reply: string) => void;
}

/**
 * A program with one connection to the Redis endpoint of any node. It pipelines plain and serial commands on keys of
 * its own, competes for shared keys with commands, scripts and watched transactions, and takes locks that expire.
 */
export class RedisActor implements Actor {
  readonly #context: WorkloadContext;
  readonly #name: string;
  readonly #random: SimRandom;
  readonly #ports: SimPorts;
  #connection: RedisConnection | undefined;
  /** The connection is READONLY. Its plain reads may be stale, so it sends none. */
  #isReadOnly = false;
  #isWatching = false;
  /** By lock: the value with which this program took it last. */
  readonly #held: Map<string, string> = new Map();

  constructor(context: WorkloadContext, name: string) {
    this.#context = context;
    this.#name = name;
    this.#random = context.world.random.fork(name);
    this.#ports = context.world.createPorts(name);
  }

  act(): void {
    const random = this.#random;
    const connection = this.#connection;
    if (connection === undefined || connection.isClosed) this.#dial();
    else if (!connection.isReady || connection.pending >= PENDING_MAX || this.#isWatching) return;
    else if (connection.pending === 0 && random.chance(0.04)) this.#dial();
    // Only the eviction of a serial key is linearizable, so no key is written plainly then.
    else if (this.#context.options.evicts)
      random.pick([this.#onSharedKey, this.#watch, this.#lock]).call(this, connection);
    else if (this.#context.options.sharesMostKeys && random.chance(0.6)) this.#onSharedKey(connection);
    else if (connection.pending === 0 && !this.#isReadOnly && random.chance(0.02)) this.#list(connection);
    else
      random.pick([this.#onOwnKey, this.#onOwnKey, this.#onSharedKey, this.#watch, this.#lock]).call(this, connection);
  }

  unanswered(): string[] {
    const { pending = 0, host } = this.#connection ?? {};
    return pending === 0 ? [] : [`${pending} commands of ${this.#name} at ${host}`];
  }

  #dial(): void {
    const { cluster } = this.#context;
    this.#connection?.close();
    this.#isReadOnly = this.#random.chance(0.25);
    this.#isWatching = false;
    const greeting = [...selection(this.#context), ...(this.#isReadOnly ? [['READONLY']] : [])];
    this.#connection = dialAnyMember(cluster, this.#ports, this.#random, greeting);
  }

  /** Plain keys are linearizable only with one client. New keys are frequent, and many of them turn serial. */
  #onOwnKey(connection: RedisConnection): void {
    const random = this.#random;
    const key = this.#context.workload.redis.keyOf('own', `${this.#name} ${random.below(2)}`);
    const serialShare = random.pick([0, 0, 0.3, 1]);
    const plain = (): Words => random.pick([['SET', key, this.#value()], ['DEL', key], this.#read(key)]);
    this.#pipeline(connection, key, () => (random.chance(serialShare) ? this.#serial(key) : command(plain())));
  }

  #onSharedKey(connection: RedisConnection): void {
    const random = this.#random;
    const { redis } = this.#context.workload;
    const key = this.#sharedKey();
    if (random.chance(0.3)) {
      // Sets and deletes the key, which often leaves it as it was: absent (the ABA case).
      this.#send(connection, [command(['GETSET', key, this.#value()]), command(['GETDEL', key])].map(on(key)));
      return;
    }
    this.#pipeline(connection, key, () => {
      if (random.chance(0.2)) return command(this.#read(key));
      return !this.#context.options.evicts && redis.mayWritePlainly(key, connection) && random.chance(0.15)
        ? command(['SET', key, this.#value()])
        : this.#serial(key);
    });
  }

  #sharedKey(): string {
    const { workload, options } = this.#context;
    return workload.redis.keyOf('shared', `${this.#random.below(options.serialKeys - 1)}`);
  }

  #pipeline(connection: RedisConnection, key: string, draw: () => RedisInput): void {
    this.#send(connection, Array.from({ length: 1 + this.#random.below(PIPELINE_MAX) }, draw).map(on(key)));
  }

  #read(key: string): Words {
    return this.#isReadOnly ? ['EVAL', PEEK, '1', key] : [this.#random.pick(['GET', 'GET', 'EXISTS']), key];
  }

  #serial(key: string): RedisInput {
    const random = this.#random;
    const one = (): Words =>
      random.pick([
        ['INCR', key],
        ['INCR', key],
        ['GETDEL', key],
        ['GETDEL', key],
        ['GETSET', key, this.#value()],
        ['SET', key, this.#value(), 'NX'],
        ['SET', key, this.#value(), 'XX'],
        ['APPEND', key, 'x'],
        ['EVAL', SWAP, '1', key, this.#value()],
        ['EVAL', PEEK, '1', key],
      ]);
    return random.chance(0.1) ? { kind: 'transaction', commands: [one(), one()], watch: undefined } : command(one());
  }

  /** WATCH and a read in one pipeline, and some time after their replies a transaction. */
  #watch(connection: RedisConnection): void {
    const { world, workload } = this.#context;
    const key = this.#sharedKey();
    const watch = workload.begun;
    const transact = (): void => {
      if (connection.isClosed) return;
      this.#isWatching = false;
      this.#send(connection, [{ key, input: { kind: 'transaction', commands: [['SET', key, this.#value()]], watch } }]);
    };
    const onReply = (reply: string): void => {
      if (reply === OK) world.at(world.nowMs + this.#random.pick(THINK_MS), transact);
      else connection.close();
    };
    this.#isWatching = true;
    this.#send(connection, [
      { key, input: { kind: 'watch', watch }, onReply },
      { key, input: command(this.#read(key)) },
    ]);
  }

  #lock(connection: RedisConnection): void {
    const random = this.#random;
    const key = this.#context.workload.redis.keyOf('lock', `${random.below(this.#context.options.serialKeys + 1)}`);
    const held = this.#held.get(key);
    if (held !== undefined && random.chance(0.3)) {
      this.#held.delete(key);
      this.#send(connection, [{ key, input: command(['EVAL', UNLOCK, '1', key, held]) }]);
      return;
    }
    const value = this.#value();
    const input = command(['SET', key, value, 'NX', 'PX', `${random.pick(LOCK_TTLS_MS)}`]);
    this.#send(connection, [{ key, input, onReply: (reply) => reply === OK && this.#held.set(key, value) }]);
  }

  /** Writes a new key of its own. Once all writes are acknowledged, a scan must list the key if it has a value. */
  #list(connection: RedisConnection): void {
    const key = `redis:listed-${this.#value()}`;
    const writes: Words[] = [
      ['SET', key, 'plain'],
      ['GETSET', key, 'serial'],
      ['GETDEL', key],
    ];
    const commands = Array.from({ length: 1 + this.#random.below(2) }, () => this.#random.pick(writes));
    const expected = commands.at(-1)?.[0] === 'GETDEL' ? '*0\r\n' : `*1\r\n$${key.length}\r\n${key}\r\n`;
    let done = 0;
    const onListed = (_: number, reply = '-'): void => {
      if (reply.startsWith('-') || reply === expected) return;
      this.#context.broken.add(`a scan gave ${JSON.stringify(reply)} after ${commands.join('; ')}`, key);
    };
    connection.send(commands, (_, reply = '-') => {
      if (!reply.startsWith('-') && ++done === commands.length) connection.send([['KEYS', key]], onListed);
    });
  }

  #send(connection: RedisConnection, calls: readonly Call[]): void {
    send(this.#context, this.#name, connection, calls);
  }

  /** A number that other commands are very unlikely to store or reach by incrementing. */
  #value(): string {
    return `${1 + this.#random.below(1e9)}000`;
  }
}

/** Reads every key of the Redis clients once more, as the last operation of its history. */
export async function readRedisKeys(context: WorkloadContext): Promise<void> {
  const { world, cluster, workload, broken } = context;
  const connection = new RedisConnection(
    world.createPorts('redis-judge'),
    world.random.pick(cluster.members),
    selection(context),
  );
  const endMs = world.nowMs + FINAL_READS_MS;
  const playWhile = async (shouldContinue: () => boolean): Promise<void> => {
    while (shouldContinue() && !connection.isClosed && world.nowMs < endMs) await world.play(world.nowMs + POLL_MS);
  };
  const unread = new Set(workload.redis.keys);
  await playWhile(() => !connection.isReady);
  const calls = [...unread].map((key): Call => {
    return { key, input: command(['GET', key]), onReply: (reply) => reply.startsWith('$') && unread.delete(key) };
  });
  if (connection.isReady) send(context, 'the judge', connection, calls);
  await playWhile(() => connection.pending > 0);
  for (const key of unread) broken.add('it cannot be read at the end', key);
}

function selection({ options: { redisDatabase } }: WorkloadContext): Words[] {
  return redisDatabase === undefined ? [] : [['SELECT', `${redisDatabase}`]];
}

/** Sends the calls as one pipeline, and records them. */
function send(context: WorkloadContext, who: string, connection: RedisConnection, calls: readonly Call[]): void {
  const { workload, journal } = context;
  const commands: Words[] = [];
  /** By the index of a call's last command. */
  const ends = new Map<number, (reply: string | undefined) => void>();
  for (const { key, input, onReply } of calls) {
    const event = workload.redis.begin(key, input, connection);
    const words = commandsOf(key, input);
    const text = words.map((each) => each.join(' ')).join('; ');
    workload.begun++;
    journal.note(key, () => `${who} at ${connection.host} sends ${text}`);
    ends.set(commands.push(...words) - 1, (reply) => {
      journal.note(key, () => `${who} gets ${JSON.stringify(reply)} for ${text}`);
      const outcome = workload.redis.end(event, reply);
      if (outcome === 'done') workload.done++;
      if (outcome === 'unknown') workload.unknown++;
      if (reply !== undefined) onReply?.(reply);
    });
  }
  connection.send(commands, (at, reply) => ends.get(at)?.(reply));
}

function commandsOf(key: string, input: RedisInput): readonly Words[] {
  if (input.kind === 'transaction') return [['MULTI'], ...input.commands, ['EXEC']];
  return [input.kind === 'command' ? input.words : ['WATCH', key]];
}

function command(words: Words): RedisInput {
  return { kind: 'command', words };
}

function on(key: string): (input: RedisInput) => Call {
  return (input) => ({ key, input });
}
