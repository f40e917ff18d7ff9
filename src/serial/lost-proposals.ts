import {
  decodeResolveReply,
  Flag,
  FRAME_HEADER_BYTES,
  frameBytes,
  frameCorrelation,
  frameFlags,
  Opcode,
  OutgoingBuffer,
  operationIdOfStamp,
  Resolution,
} from '@memdb/protocol';
import { patient } from '../requests/deadlines.js';
import type { ReplyTarget } from '../requests/replies.js';
import { SerialOperation } from './operation.js';
import { setOperationId } from './operation-codec.js';

/**
 * Asks a key's new proposer what has become of the proposals with which this node was outbid, so that it need not bid again to
 * find out (docs/design/proposers.md#yielding). A round that begins after the question has a higher ballot than those proposals.
 * So its state either lists their versions, or no later one will.
 */
export class LostProposals implements ReplyTarget {
  readonly out: OutgoingBuffer = new OutgoingBuffer();
  readonly saturation: undefined = undefined;
  readonly session: object = this;
  inflight = 0;
  closed = false;
  dirty = false;
  /** The counters of the proposals' last versions, and for each its `Resolution`. */
  readonly #counters: number[];
  readonly #resolutions: number[] = [];
  #done: (isKnown: boolean) => void = () => {};

  constructor(operations: readonly SerialOperation[]) {
    this.#counters = [...new Set(operations.flatMap(({ proposed = [] }) => proposed.map(({ counter }) => counter)))];
  }

  /** The operations that ask. If there are any, `done` follows their answers, unless this is `closed` by then. */
  questions(about: SerialOperation, self: number, nowMs: number, done: (isKnown: boolean) => void): SerialOperation[] {
    this.#done = done;
    this.inflight = this.#counters.length;
    return this.#counters.map((counter, correlation) => {
      const question = new SerialOperation().reset('resolve', about.namespace);
      question.key.pointToSame(about.key);
      question.hash = about.hash;
      setOperationId(question, operationIdOfStamp({ counter, node: self }));
      return question.setReplyContext({
        target: this,
        opcode: Opcode.resolve,
        correlation,
        deadlineMs: patient(nowMs),
      });
    });
  }

  flush(): void {
    if (this.inflight !== 0 || this.closed) return;
    const { bytes, view, end } = this.out;
    let isKnown = true;
    for (let at = 0; at < end && isKnown; at += frameBytes(view, at)) {
      isKnown = (frameFlags(view, at) & Flag.error) === 0;
      if (!isKnown) break;
      const { resolution } = decodeResolveReply(bytes, view, at + FRAME_HEADER_BYTES, at + frameBytes(view, at));
      this.#resolutions[frameCorrelation(view, at)] = resolution;
    }
    this.#done(isKnown);
  }

  /** Gives an operation its result and returns true, or else makes it one that this node has never proposed. */
  settle(operation: SerialOperation): boolean {
    const having = (resolution: number) =>
      operation.proposed?.find(({ counter }) => this.#resolutions[this.#counters.indexOf(counter)] === resolution);
    const adopted = having(Resolution.applied);
    if (adopted !== undefined) operation.result.copyFrom(adopted.result);
    else if (operation.isWrite && having(Resolution.unknown) !== undefined) operation.result.set('forgotten', 0, 0);
    else {
      operation.forgetRounds();
      return false;
    }
    return true;
  }
}
