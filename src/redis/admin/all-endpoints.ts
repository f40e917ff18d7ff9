import { ProtocolError } from '@memdb/protocol';
import type { SlowLog } from '../../inspection/slow-log.js';
import type { PeerQuestions } from '../../messages/peer-questions.js';
import type { DatabaseRange } from '../../model/database-range.js';
import { rangeOf } from '../../model/rights.js';
import type { ErrorBoundary } from '../../requests/error-boundary.js';
import { shardOf } from '../cluster/shard-port.js';
import type { Arguments } from '../commands/core/arguments.js';
import { COMMAND_FAILED, RedisError } from '../commands/core/reply.js';
import type { Scripts } from '../commands/core/scripts.js';
import type { ClientKey } from '../endpoint/password.js';
import type { ClientInfo } from './client-info.js';

/** An atomic database as one node has it. */
export interface AtomicFacts {
  readonly database: number;
  /** Higher at a replica with a later state. */
  readonly version: number;
  readonly keys: number;
  readonly expiring: number;
  readonly liveBytes: number;
  /** Undefined unless it evicts above that. */
  readonly budgetBytes: number | undefined;
  readonly evictions: number;
}

/** What a question may look at, or change, in the endpoint that answers it. */
export interface Endpoint {
  /** The connection with this id, or all connections. */
  readonly clients: (id?: number) => readonly ClientInfo[];
  readonly slowLog: SlowLog;
  readonly scripts: Pick<Scripts, 'add' | 'keep' | 'forgetAll'>;
  /** The address of its port for clients of Redis Cluster; undefined if that is off. */
  readonly shardAddress: () => string | undefined;
  readonly atomicDatabases: () => readonly AtomicFacts[];
  /** Makes an id that is unique in the cluster of a number that is unique in this node. */
  readonly clusterWideId: (number: number) => number;
}

/** The connection whose command has led to a question. */
export interface Caller {
  readonly id: number;
  /** With the rights that it has at the answering node. */
  readonly key: ClientKey;
  /** Answers name these databases by the caller's numbers. */
  readonly range: DatabaseRange;
  /** The address to which it has connected, if that is a shard's port. Peers know it only if the question `isByAddress`. */
  readonly shardAddress?: string | undefined;
}

/** The part of a command that every endpoint of the cluster runs. `Answer` must survive JSON. */
export interface ClusterQuery<Answer> {
  /** Names the question between nodes. */
  readonly name: string;
  /** For a caller at a shard's port, it covers only the endpoints and connections with the same address. */
  readonly isByAddress?: true;
  /** Throws RedisError, before it has any effect. */
  answer(endpoint: Endpoint, caller: Caller, args: Arguments): Answer;
}

export interface AllEndpointsOptions {
  readonly own: Endpoint;
  readonly errors: ErrorBoundary;
  readonly peers: Pick<PeerQuestions, 'answerer' | 'ask'>;
  readonly clientKeys: () => readonly ClientKey[];
  /** The questions that this endpoint answers for its peers. */
  readonly questions: readonly ClusterQuery<unknown>[];
}

type Outcome<Answer> = { readonly answer: Answer } | { readonly error: string };

const MiB: number = 1024 * 1024;
export const QUESTION_BYTES_MAX: number = MiB;
const ANSWER_BYTES_MAX: number = 32 * MiB;
const NO_ANSWER = new Uint8Array(0);

/** Runs a question at the Redis endpoints of the whole cluster (docs/design/messages.md#cluster-queries). */
export class AllEndpoints {
  readonly own: Endpoint;
  readonly #options: AllEndpointsOptions;

  constructor(options: AllEndpointsOptions) {
    this.own = options.own;
    this.#options = options;
    options.peers.answerer = (body) => this.#answerPeer(body);
  }

  /**
   * The answer of this endpoint, and then those of the peers that answer in time. This endpoint answers during the
   * call. If it throws RedisError, no peer is asked.
   */
  ask<Answer>(question: ClusterQuery<Answer>, caller: Caller, args: Arguments): Promise<Answer[]> {
    if (args.reduce((sum, { length }) => sum + length + 1, 0) > QUESTION_BYTES_MAX)
      throw new RedisError(`ERR the arguments of this command exceed ${QUESTION_BYTES_MAX / MiB} MiB`);
    const address = question.isByAddress && caller.shardAddress;
    const own = question.answer(this.#endpointAt(address), caller, args);
    const body = encodeJson([
      address === undefined ? question.name : `${question.name}@${address}`,
      caller.key.id,
      `${caller.id}`,
      ...args,
    ]);
    return new Promise<Uint8Array[]>((resolve) => this.#options.peers.ask(body, resolve)).then((bodies) => [
      own,
      ...bodies.map((one) => {
        const outcome = decodeJson(one) as Outcome<Answer>;
        if ('error' in outcome) throw new RedisError(outcome.error);
        return outcome.answer;
      }),
    ]);
  }

  #endpointAt(address: string | undefined): Endpoint {
    const { own } = this;
    if (address === undefined) return own;
    return { ...own, clients: (id) => own.clients(id).filter(({ state }) => state.shard?.address === address) };
  }

  /** A node says nothing to a question or a client key that it does not know. */
  #answerPeer(body: Uint8Array): Uint8Array {
    const words = decodeJson(body);
    if (!Array.isArray(words) || words.length < 3 || !words.every((word) => typeof word === 'string'))
      throw new ProtocolError('bad-request', 0, 'a question is a list of at least three strings');
    const [nameAndAddress, keyId, id, ...args] = words;
    const [name, shardAddress]: (string | undefined)[] = nameAndAddress.split('@');
    if (shardAddress !== undefined && shardAddress !== this.own.shardAddress()) return NO_ANSWER;
    const question = this.#options.questions.find((one) => one.name === name);
    const key = this.#options.clientKeys().find((one) => one.id === keyId);
    if (question === undefined || key === undefined) return NO_ANSWER;
    try {
      const range = (shardAddress === undefined ? rangeOf : shardOf)(key.rights);
      const caller = { id: Number(id), key, range, shardAddress };
      const answer = encodeJson({ answer: question.answer(this.#endpointAt(shardAddress), caller, args) });
      if (answer.length <= ANSWER_BYTES_MAX) return answer;
      throw new RedisError(`ERR the answer of another node exceeds ${ANSWER_BYTES_MAX / MiB} MiB; use a filter`);
    } catch (error) {
      if (error instanceof RedisError) return encodeJson({ error: error.message });
      this.#options.errors.contain('peer', error);
      return encodeJson({ error: COMMAND_FAILED });
    }
  }
}

function encodeJson(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

function decodeJson(body: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(body));
  } catch {
    throw new ProtocolError('bad-request', 0, 'a question or its answer is no JSON');
  }
}
