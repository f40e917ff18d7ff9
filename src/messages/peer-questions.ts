import { Opcode, ownCopy } from '@memdb/protocol';
import { StragglerTimer } from '../cluster/health/straggler-timer.js';
import { WHILE_CONNECTED } from '../cluster/links/outgoing-requests.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import type { Timers } from '../ports/timers.js';
import type { Replies, ReplyTarget } from '../requests/replies.js';

export interface PeerQuestionsOptions {
  readonly replies: Replies;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  /** The links to the members that are reachable, and understand questions. */
  readonly peers: () => readonly PeerLink[];
  /** Asked while a peer's answer is awaited. */
  readonly isSilent: (member: number) => boolean;
}

/** How long an answer is awaited, beyond the round trip to the farthest peer. */
const ANSWER_WAIT_MS = 500;
/** Even a silent peer has so long, since a list that lacks its answer looks complete. */
const SILENT_WAIT_MS = 200;
const NO_ANSWER = new Uint8Array(0);

/**
 * Asks all reachable peers one question, and gathers the answers that come in time. A question is never repeated, so
 * a peer acts on it at most once.
 */
export class PeerQuestions {
  /** Answers a peer's question. Throws `ProtocolError` if it is malformed. An empty answer counts as none. */
  answerer: (question: Uint8Array) => Uint8Array = () => NO_ANSWER;
  /** Comes before `answerer`, for the questions that need no Redis endpoint. Returns undefined for the others. */
  nodeAnswerer: (question: Uint8Array) => Uint8Array | undefined = () => undefined;
  readonly #options: PeerQuestionsOptions;
  /** Peers that have let a question time out. They are asked, but not awaited, until they answer one. */
  readonly #late: WeakSet<PeerLink> = new WeakSet();
  readonly #unanswered: Counter;

  constructor(options: PeerQuestionsOptions) {
    this.#options = options;
    this.#unanswered = options.telemetry.counter(
      'redis_peer_answers_missed_total',
      'Answers of reachable nodes that came too late for a command such as CLIENT LIST, or not at all.',
    );
  }

  /** Calls `done` once with the answers, in the order of the peers' numbers. */
  ask(question: Uint8Array, done: (answers: Uint8Array[]) => void): void {
    const { peers, timers, isSilent } = this.#options;
    const links = peers();
    const answers: (Uint8Array | undefined)[] = links.map(() => undefined);
    const missing = new Set(links.filter((link) => !this.#late.has(link)));
    let isOver = false;
    const finish = (): void => {
      if (isOver) return;
      isOver = true;
      timer.stop();
      for (const link of missing) this.#late.add(link);
      const given = answers.filter((answer) => answer !== undefined);
      this.#unanswered.value += links.length - given.length;
      done(given.filter(({ length }) => length !== 0));
    };
    const waitMs = ANSWER_WAIT_MS + Math.max(0, ...links.map(({ roundTrip }) => roundTrip.ms));
    // If this process was the slow one, the answers are waiting to be read.
    const timer = new StragglerTimer(timers, waitMs, (isLast, waitedMs) => {
      const answering = [...missing].filter(({ number }) => !isSilent(number));
      if (isLast || (answering.length === 0 && waitedMs >= SILENT_WAIT_MS)) timers.endOfTurn(finish);
    });
    for (const [at, link] of links.entries()) {
      link.requests.ask(Opcode.question, question, WHILE_CONNECTED, (answer) => {
        this.#late.delete(link);
        answers[at] = answer && ownCopy(answer.bytes, answer.start, answer.end);
        missing.delete(link);
        if (missing.size === 0) finish();
      });
    }
    if (missing.size === 0) finish();
  }

  onQuestion(session: ReplyTarget, correlation: number, question: Uint8Array): void {
    const answer = this.nodeAnswerer(question) ?? this.answerer(question);
    session.inflight++;
    this.#options.replies.sendUnlessOutputFull(session, Opcode.question, correlation, answer);
  }
}
