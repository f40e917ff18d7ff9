import type { Node } from '../../../../src/node/node.js';
import { contentOf } from '../checks/history.js';
import type { Actor, WorkloadContext } from '../run/workload.js';
import type { SimRandom } from '../world/sim-random.js';
import { type BareClient, type BareReply, LEVEL, REPLIES_ALL } from './bare-client.js';
import { BareConnections } from './connections.js';

const TIMEOUT_MS = 1000;
/** The most unanswered requests of one client. */
const PENDING_MAX = 8;
/** The client pauses this long after an unknown outcome. */
const REST_MS = 200;
const UNKNOWN_OPCODE = 0x7e;

interface SentRequest {
  readonly connection: BareClient;
  /** The node at the other end, and the process that ran there when the request was sent. */
  readonly name: string;
  readonly node: Node;
  readonly what: string;
  answered: boolean;
}

interface Target {
  readonly name: string;
  readonly connection: BareClient;
}

/** A client that speaks the wire protocol directly to a node of its choice, and sometimes misbehaves. */
export class BareActor implements Actor {
  readonly #context: WorkloadContext;
  readonly #name: string;
  readonly #random: SimRandom;
  readonly #connections: BareConnections;
  /** Whether the client carries its session token from node to node. Otherwise each connection has its own. */
  readonly #session: boolean;
  readonly #sentRequests: SentRequest[] = [];
  #token = 0;
  #pending = 0;
  #restUntilMs = 0;

  constructor(context: WorkloadContext, name: string, session: boolean) {
    this.#context = context;
    this.#name = name;
    this.#session = session;
    this.#random = context.world.random.fork(name);
    this.#connections = new BareConnections(context.world, name, context.options.tenancy.key);
  }

  act(): void {
    if (this.#context.world.nowMs < this.#restUntilMs) return;
    const random = this.#random;
    const name = random.pick(this.#context.cluster.admitted);
    const connection = this.#connections.to(name, (dialled) => {
      dialled.onClosed = (): void => {
        this.#pending -= dialled.pending;
      };
    });
    if (connection === undefined) return;
    if (random.chance(0.02)) {
      this.#misbehave({ name, connection });
      return;
    }
    // A few requests back to back are pipelined on one connection.
    const burst = random.chance(0.1) ? 1 + random.below(6) : 1;
    for (let count = 0; count < burst; count++) this.#request({ name, connection });
  }

  /** Requests that were never answered although the connection and both processes are alive. */
  unanswered(): string[] {
    const { world, cluster } = this.#context;
    const lives = (asked: SentRequest): boolean =>
      !asked.connection.closed && cluster.node(asked.name) === asked.node && world.isRunning(asked.name);
    return this.#sentRequests
      .filter((asked) => !asked.answered && lives(asked))
      .map(({ what }) => `${this.#name}: ${what}`);
  }

  #request(target: Target): void {
    if (this.#pending >= PENDING_MAX) return;
    const random = this.#random;
    const { connection } = target;
    const key = this.#context.workload.pickKey(random);
    if (this.#session) connection.observe(this.#token);
    const timeoutMs = random.chance(0.02) ? 1 + random.below(5) : TIMEOUT_MS;
    const dice = random.below(20);
    if (dice < 10) this.#write(target, key, !random.chance(this.#context.options.deleteShare), timeoutMs);
    else this.#read(target, key, dice < 17, timeoutMs);
  }

  #write(target: Target, key: string, isSet: boolean, timeoutMs: number): void {
    const random = this.#random;
    const { workload } = this.#context;
    const { connection } = target;
    const level = random.pick([LEVEL.quorum, LEVEL.quorum, LEVEL.quorum, LEVEL.quorum, LEVEL.all, LEVEL.one]);
    const write = workload.beginWrite(random, key, isSet, level, `${this.#name} at ${target.name}`);
    const token = connection.counter;
    const done = this.#expect(target, `write ${write.id} of ${key} at level ${level}`, (reply) => {
      if (reply.error !== undefined) workload.failWrite(write, reply.error.outcome, reply.error.message);
      else workload.acknowledge(write, { counter: reply.counter, node: reply.node }, token, connection);
    });
    if (write.value !== undefined) connection.set(key, write.value, level, done, timeoutMs);
    else connection.delete(key, level, done, timeoutMs);
  }

  #read(target: Target, key: string, isGet: boolean, timeoutMs: number): void {
    const random = this.#random;
    const { workload } = this.#context;
    const { connection } = target;
    const level = random.pick([LEVEL.quorum, LEVEL.quorum, LEVEL.quorum, LEVEL.all, LEVEL.one]);
    const replies = random.pick([0, 0, REPLIES_ALL]);
    const what = isGet ? `get at level ${level}` : `quorumGet of ${replies} replies`;
    const begun = workload.beginRead(key, `${this.#name} at ${target.name}: ${what}`);
    const done = this.#expect(target, `read of ${key}`, (reply) => {
      if (reply.error !== undefined) {
        workload.failRead(key, reply.error.outcome, reply.error.message);
        return;
      }
      const { counter, node, value } = reply;
      workload.answerRead(key, begun, !isGet || level !== LEVEL.one, { counter, node }, contentOf(value));
      if (reply.quorum !== undefined) this.#checkAnswers(key, reply, replies);
    });
    if (isGet) connection.get(key, level, done, timeoutMs);
    else connection.quorumGet(key, replies, done, timeoutMs);
  }

  /** A quorumGet returns the newest answer of its replicas, and reports correctly whether they agreed. */
  #checkAnswers(key: string, reply: BareReply, replies: number): void {
    const { broken } = this.#context;
    const responses = reply.quorum?.responses ?? [];
    const answered = responses.filter(({ kind }) => kind !== 'error').length;
    const needed = replies === REPLIES_ALL ? responses.length : Math.floor(responses.length / 2) + 1;
    if (answered < needed) broken.add(`quorumGet had ${answered} answers, ${needed} were asked for`, key);
    let agree = true;
    for (const response of responses) {
      if (response.kind === 'error' || response.kind === 'same') continue;
      const { counter, node } = response.stamp;
      if (counter > reply.counter || (counter === reply.counter && node > reply.node)) {
        broken.add(`quorumGet returned @${reply.counter} although a replica answered @${counter}`, key);
      }
      // An expired value and its deletion have the same stamp. They may count as agreeing or not.
      if (counter === reply.counter && node === reply.node) return;
      agree = false;
    }
    if (reply.quorum?.agreed !== agree) broken.add(`quorumGet says agreed=${reply.quorum?.agreed}`, key);
  }

  #expect(target: Target, what: string, onReply: (reply: BareReply) => void): (reply: BareReply) => void {
    const { connection, name } = target;
    const { world, options, broken } = this.#context;
    const asked: SentRequest = { connection, name, node: this.#context.cluster.node(name), what, answered: false };
    const sentMs = world.nowMs;
    this.#sentRequests.push(asked);
    this.#pending++;
    return (reply: BareReply): void => {
      asked.answered = true;
      this.#pending--;
      const tookMs = world.nowMs - sentMs;
      if (options.lateMsMax !== undefined && tookMs > TIMEOUT_MS + options.lateMsMax) {
        broken.add(`${what} was answered after ${tookMs.toFixed(0)} ms`);
      }
      this.#token = Math.max(this.#token, connection.counter);
      if (reply.error?.outcome === 'unknown') this.#restUntilMs = this.#context.world.nowMs + REST_MS;
      onReply(reply);
    };
  }

  /** Sends random bytes. The frame boundaries are lost then, so the connection is given up. */
  #sendGarbage({ name, connection }: Target): void {
    const random = this.#random;
    const { world } = this.#context;
    connection.sendRaw(Uint8Array.from({ length: 1 + random.below(64) }, () => random.below(256)));
    this.#connections.forget(name);
    world.at(world.nowMs + random.between(0, 500), () => connection.close());
  }

  /** Acts as a broken client would. The node must answer with an error or hang up, and keep running. */
  #misbehave(target: Target): void {
    const random = this.#random;
    const { connection } = target;
    const { keyBytesMax, valueBytesMax } = this.#context.options;
    const refused = (what: string): ((reply: BareReply) => void) =>
      this.#expect(target, what, ({ error }) => {
        if (error?.outcome !== 'not-applied') this.#context.broken.add(`${what} was not refused as not-applied`);
      });
    switch (random.below(6)) {
      case 0:
        connection.close();
        break;
      case 1:
        this.#sendGarbage(target);
        break;
      case 2:
        connection.ask(UNKNOWN_OPCODE, 'key', refused('an unknown operation'));
        break;
      case 3:
        connection.set('k'.repeat(keyBytesMax + 1), 'v', LEVEL.quorum, refused('a key beyond the limit'));
        break;
      case 4:
        connection.set('large', 'v'.repeat(valueBytesMax + 1), LEVEL.one, refused('a value beyond the limit'));
        break;
      default:
        connection.set('', 'no key', LEVEL.quorum, refused('an empty key'));
    }
  }
}
