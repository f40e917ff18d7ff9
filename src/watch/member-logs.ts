import {
  decodeLogNames,
  encodeLogNamesRequest,
  Feature,
  type LogNames,
  type LogNamesRequest,
  Opcode,
  viewOf,
} from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import { WHILE_REACHABLE } from '../cluster/links/outgoing-requests.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import type { Timers } from '../ports/timers.js';
import type { LogPages } from './log-pages.js';

/**
 * How long the change feed waits for slow replicas before it proceeds with the logs of a majority: longer than a busy
 * disk takes to sync.
 */
const LOG_STRAGGLER_TIMEOUT_MS = 1000;

export interface MemberLogsOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly timers: Timers;
  /** Answers queries for the changed keys in this node's own log. */
  readonly pages: LogPages;
  /** The connection to each peer, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
  readonly reachable: (member: number) => boolean;
}

/** A query for the keys that changed in the logs of `members`, each after its corresponding LSN in `after`. */
export interface LogsRequest extends Pick<LogNamesRequest, 'namespace' | 'prefixes'> {
  readonly members: readonly number[];
  readonly after: readonly number[];
}

/** Queries the logs of all members, including this node, for the keys that have new records. */
export class MemberLogs {
  readonly #options: MemberLogsOptions;
  /** Members whose answer to a log query is overdue. They are not queried again until that answer arrives. */
  readonly #late: Set<number> = new Set();

  constructor(options: MemberLogsOptions) {
    this.#options = options;
  }

  /** A connected member whose release does not support watches; undefined if there is none. */
  get memberWithoutWatchSupport(): number | undefined {
    return this.#options.links.find((link) => link?.isUp === true && (link.features & Feature.watch) === 0)?.number;
  }

  /**
   * Calls `done` with a page for each member, undefined for those that have not answered. Waits for all members, but
   * after `LOG_STRAGGLER_TIMEOUT_MS` only for a majority.
   */
  pages({ namespace, prefixes, members, after }: LogsRequest, done: (pages: (LogNames | undefined)[]) => void): void {
    const { timers } = this.#options;
    const pages: (LogNames | undefined)[] = members.map(() => undefined);
    const awaited = new Set(members);
    let answered = 0;
    let waitsForAll = true;
    let isOver = false;
    const finishIfReady = (): void => {
      if (isOver || (awaited.size !== 0 && (waitsForAll || 2 * answered <= members.length))) return;
      isOver = true;
      timers.stop(timer);
      for (const member of awaited) this.#late.add(member);
      done(pages);
    };
    const timer = timers.start(LOG_STRAGGLER_TIMEOUT_MS, () => {
      waitsForAll = false;
      finishIfReady();
    });
    for (const [index, member] of members.entries()) {
      const onPage = (page: LogNames | undefined): void => {
        awaited.delete(member);
        if (isOver) this.#late.delete(member);
        else if (page !== undefined) {
          pages[index] = page;
          answered++;
        }
        finishIfReady();
      };
      if (!this.#query(member, { namespace, prefixes, afterLsn: after[index], waits: false }, onPage))
        onPage(undefined);
    }
  }

  /** Calls `wake` whenever one of the logs has a matching record, or its long poll times out (`LOG_LONG_POLL_MS`). */
  longPollLogs({ namespace, prefixes, members, after }: LogsRequest, wake: () => void): void {
    for (const [index, member] of members.entries()) {
      this.#query(member, { namespace, prefixes, afterLsn: after[index], waits: true }, wake);
    }
  }

  /** Queries one member's log for changed keys; false if it cannot be asked now. `done` gets no page after a failure. */
  #query(member: number, request: LogNamesRequest, done: (page: LogNames | undefined) => void): boolean {
    const { self, sets, pages, links, reachable } = this.#options;
    const { waits } = request;
    if (this.#late.has(member)) return false;
    if (member === self) {
      pages.answerChangedKeysQuery(this, request, (body) =>
        done(waits ? undefined : decodeLogNames(body, viewOf(body), 0, body.length)),
      );
      return true;
    }
    const link = links[member];
    if (link?.isUp !== true || !reachable(member) || (link.features & Feature.watch) === 0) return false;
    return link.requests.ask(Opcode.logNames, encodeLogNamesRequest(request), WHILE_REACHABLE, (answer) => {
      const counts = answer?.epoch === sets.epoch;
      if (!waits) done(counts ? decodeLogNames(answer.bytes, answer.view, answer.start, answer.end) : undefined);
      // A refused wait wakes nothing, since the member would refuse the next request at once too.
      else if (counts) done(undefined);
    });
  }
}
