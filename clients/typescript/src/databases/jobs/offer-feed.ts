import {
  byteText,
  decodeJobOffers,
  encodeJobsPoll,
  JOB_LIMITS,
  type JobOffer,
  type JobOffers,
  type MemDbError,
  Opcode,
} from '@memdb/protocol';
import type { Calls } from '../../calls/calls.js';
import { Alarm } from '../../connection/alarm.js';
import type { ClientPorts } from '../../ports.js';
import { nodeRequest } from '../../request/request.js';
import { backoffMs } from '../../request/retry.js';
import { bytesOf } from '../../request/text.js';

/** What a feed needs of its client. */
export interface FeedContext {
  readonly calls: Calls;
  readonly ports: ClientPorts;
  /** Calls `listener` with the numbers of the nodes, now if they are known, and whenever they may have changed. Returns what stops that. */
  followNodes(listener: (nodes: readonly number[]) => void): () => void;
}

/** Who takes the jobs that a feed finds. */
export interface OfferConsumer {
  /** How many further jobs it could begin now. */
  room(): number;
  /** It must take these jobs from the space with this stored name, and count them against its room at once. */
  accept(space: string, jobs: number): void;
  /** For an error that does not pass by itself. The feed goes on trying. */
  onError(error: MemDbError): void;
}

interface Source {
  readonly node: number;
  readonly pause: Alarm;
  /** Ends the poll that is in flight. */
  stopper: AbortController | undefined;
  failures: number;
  /** The offers for which there was no room. The next poll gives them back. */
  returned: JobOffer[];
}

const WAIT_MS = 60_000;
/** The time for an answer beyond that. A poll that does not wait has reserved room, which a frozen node must not keep long. */
const ANSWER_MS = 1000;
const [PAUSE_FIRST_MS, PAUSE_MAX_MS] = [50, 2000];

/**
 * Asks all nodes which spaces have jobs due in a queue, and passes on as many offers as there is room for
 * (docs/design/jobs.md#offers). Hot path.
 */
export class OfferFeed {
  readonly #context: FeedContext;
  readonly #consumer: OfferConsumer;
  readonly #poll: { readonly queue: string; readonly prefix: string; readonly worker: number };
  readonly #sources: Map<number, Source> = new Map();
  /** The nodes that have more. They get the room in turn, so the nearest cannot starve the others. */
  readonly #busy: Set<Source> = new Set();
  readonly #stopFollowing: () => void;
  /** The room that the polls in flight have asked for. */
  #reserved = 0;
  #lastError: MemDbError | undefined = undefined;
  #isPlanned = false;
  #isStopped = false;

  constructor(context: FeedContext, storedQueue: string, consumer: OfferConsumer) {
    const [queue, prefix] = [storedQueue, context.calls.prefix.text].map((name) => byteText(bytesOf(name)));
    this.#context = context;
    this.#consumer = consumer;
    this.#poll = { queue: queue as string, prefix: prefix as string, worker: context.ports.random.uint32() };
    this.#stopFollowing = context.followNodes((nodes) => this.#useNodes(nodes));
  }

  /** Why no node answers; undefined if the last poll of some node has not failed. */
  get failure(): MemDbError | undefined {
    return this.#sources.values().every(({ failures }) => failures !== 0) ? this.#lastError : undefined;
  }

  /** Call it when the room has grown. */
  wake(): void {
    if (!this.#isPlanned) this.#context.ports.timers.endOfTurn(this.#pollAll);
    this.#isPlanned = true;
  }

  /** Has each node end its poll, so that it offers the next jobs to other workers. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#stopFollowing();
    for (const source of this.#sources.values()) {
      const { stopper } = source;
      source.pause.stop();
      const abandon = (): void => stopper?.abort();
      // The poll may have been answered with offers, which then go back too.
      if (source.failures === 0 && (stopper !== undefined || source.returned.length !== 0))
        void this.#ask(source, 0, 0).then(abandon, abandon);
      else abandon();
    }
  }

  #useNodes(nodes: readonly number[]): void {
    for (const [node, source] of this.#sources) {
      if (nodes.includes(node)) continue;
      this.#sources.delete(node);
      this.#busy.delete(source);
      source.pause.stop();
      source.stopper?.abort();
    }
    for (const node of nodes) {
      const pause = new Alarm(this.#context.ports.timers);
      this.#sources.getOrInsert(node, { node, pause, stopper: undefined, failures: 0, returned: [] }).pause.stop();
    }
    this.wake();
  }

  get #room(): number {
    return Math.max(0, Math.min(JOB_LIMITS.jobsAtOnce, this.#consumer.room() - this.#reserved));
  }

  readonly #pollAll = (): void => {
    this.#isPlanned = false;
    if (this.#isStopped) return;
    const busy = [...this.#busy].filter(isIdle);
    for (const [at, source] of busy.entries()) {
      const share = Math.ceil(this.#room / (busy.length - at));
      if (share !== 0 || source.returned.length !== 0) void this.#serve(source, share, false);
    }
    for (const source of this.#sources.values())
      if (isIdle(source) && !this.#busy.has(source)) void this.#serve(source, Math.max(1, this.#room), true);
  };

  /** A poll that waits reserves no room, since any node may be the next to have a job. */
  async #serve(source: Source, most: number, waits: boolean): Promise<void> {
    const reserved = waits ? 0 : most;
    this.#reserved += reserved;
    const answer = await this.#ask(source, most, waits ? WAIT_MS : 0).catch((error: MemDbError) => error);
    this.#reserved -= reserved;
    if (answer instanceof Error) this.#onFailure(source, answer);
    else this.#take(source, answer, most);
    this.wake();
  }

  async #ask(source: Source, most: number, waitMs: number): Promise<JobOffers> {
    const { calls } = this.#context;
    const body = encodeJobsPoll({ ...this.#poll, most, waitMs, returned: source.returned });
    const stopper = new AbortController();
    const limits = { timeoutMs: waitMs + ANSWER_MS, signal: waitMs === 0 ? undefined : stopper.signal };
    const context = calls.context('this call').with({ ...limits, needsMarks: true, waitsForMajority: false });
    source.returned = [];
    source.stopper = stopper;
    try {
      return await calls.send(
        { ...nodeRequest(source.node, Opcode.jobOffers, body, decodeJobOffers), isLongPoll: true },
        context,
      );
    } finally {
      if (source.stopper === stopper) source.stopper = undefined;
    }
  }

  #take(source: Source, { offers, hasMore }: JobOffers, most: number): void {
    source.failures = 0;
    for (const { space, jobs: offered } of offers) {
      const jobs = this.#isStopped ? 0 : Math.min(offered, this.#room);
      if (jobs !== 0) this.#consumer.accept(space, jobs);
      if (jobs !== offered) source.returned.unshift({ space, jobs: offered - jobs });
    }
    if (this.#isStopped && source.returned.length !== 0) void this.#ask(source, 0, 0).catch(() => {});
    if (most === 0 || !this.#sources.has(source.node)) return;
    this.#busy.delete(source);
    if ((hasMore && offers.length !== 0) || source.returned.length !== 0) this.#busy.add(source);
  }

  /** Other replicas offer the spaces of a node that cannot be reached. */
  #onFailure(source: Source, error: MemDbError): void {
    this.#busy.delete(source);
    if (this.#isStopped || this.#sources.get(source.node) !== source) return;
    this.#lastError = error;
    if (!error.retryable && error.code !== 'connection-lost') this.#consumer.onError(error);
    const pauseMs = backoffMs(source.failures++, PAUSE_FIRST_MS, PAUSE_MAX_MS, this.#context.ports.random);
    source.pause.start(pauseMs, () => this.wake());
  }
}

function isIdle({ stopper, pause }: Source): boolean {
  return stopper === undefined && !pause.isRunning;
}
