import { type LogNames, textBytes } from '@memdb/protocol';
import {
  WATCH_IDLE_MS,
  WATCH_PAUSE_MS,
  WATCH_PAUSE_MS_PER_REPLY,
  WATCH_PAUSE_MS_PER_WATCHER,
  WATCH_STEP_REPLY_BYTES,
  type WatchLimits,
} from '../model/limits.js';
import type { Counter } from '../ports/telemetry.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import { type ReplyError, refusal } from '../replies/replies.js';
import type { LogsRequest, MemberLogs } from './member-logs.js';
import { commonPrefix, coveringPrefixes } from './prefix-set.js';
import { WatchStep } from './step.js';
import type { KeyNamePage, WatchReads } from './watch-reads.js';
import type { WatchReplies } from './watch-replies.js';
import { LISTING_DONE, type Positions } from './watch-tokens.js';
import type { Watcher } from './watcher.js';

export interface WatchLoopOptions {
  readonly logs: MemberLogs;
  readonly reads: WatchReads;
  readonly answers: WatchReplies;
  readonly timers: Timers;
  readonly turn: Turn;
  readonly limits: WatchLimits;
  readonly keysRead: Counter;
}

/**
 * Serves the waiting watchers in steps: each polls the members' logs and reads the changed keys
 * (docs/design/watch.md#steps). Steps never overlap, so a watcher receives the versions of a key in order.
 */
export class WatchLoop {
  readonly waiting: Set<Watcher> = new Set();
  readonly #options: WatchLoopOptions;
  readonly #namespace: number;
  /** Sequence number of the latest step (round of polling the logs). Callbacks of earlier steps are ignored. */
  #stepNumber = 0;
  #isStepping = false;
  /** Whether another step (round of polling the logs) should follow the one in progress. */
  #isStepRequested = false;
  /**
   * Whether the last poll of the logs began at the slowest watcher's positions, and left some watchers behind the ends.
   */
  #hasLaggingWatchers = false;
  #timer: Timer | undefined;
  /** When the last step (round of polling the logs) ended. */
  #endedMs = 0;
  #pausedUntilMs = 0;

  constructor(options: WatchLoopOptions, namespace: number) {
    this.#options = options;
    this.#namespace = namespace;
  }

  add(watcher: Watcher): void {
    watcher.servedAt = this.#stepNumber;
    this.waiting.add(watcher);
    this.#scheduleStep();
  }

  /**
   * Answers watchers whose long poll has timed out, and polls the logs now and then so that idle watchers advance too.
   */
  sweep(nowMs: number): void {
    const { answers } = this.#options;
    for (const watcher of this.waiting) {
      const isOver = watcher.deadlineMs <= nowMs || watcher.target.closed;
      if (!isOver && !(watcher.hasStepped && watcher.untilMs <= nowMs)) continue;
      this.waiting.delete(watcher);
      if (watcher.hasStepped) answers.sendVersions(watcher);
      else answers.fail(watcher, TOO_FEW_NODES_ANSWER);
    }
    if (this.waiting.size !== 0 && nowMs - this.#endedMs >= WATCH_IDLE_MS) this.#scheduleStep();
  }

  /** Abandons the current poll of the logs, and removes and returns all waiting watchers. */
  clear(): Watcher[] {
    const watchers = [...this.waiting];
    this.waiting.clear();
    this.#stepNumber++;
    this.#isStepping = false;
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
    this.#timer = undefined;
    return watchers;
  }

  #scheduleStep(): void {
    const { timers, turn } = this.#options;
    this.#isStepRequested = true;
    if (this.#isStepping) return;
    this.#timer ??= timers.start(Math.max(0, this.#pausedUntilMs - turn.nowMs), () => {
      this.#timer = undefined;
      if (this.waiting.size !== 0) this.#runStep([...this.waiting]);
    });
  }

  #runStep(watchers: readonly Watcher[]): void {
    const { logs, reads, limits, keysRead } = this.#options;
    const number = ++this.#stepNumber;
    this.#isStepping = true;
    this.#isStepRequested = false;
    // Watchers that are far behind and those that are not take turns.
    const first = this.#hasLaggingWatchers ? longestWaiting(watchers) : undefined;
    if (first !== undefined) first.servedAt = number;
    const request = this.#buildLogsRequest(watchers, first?.positions);
    const onPages = (pages: readonly (LogNames | undefined)[], listed: KeyNamePage | undefined): void => {
      if (number !== this.#stepNumber) return;
      const step = new WatchStep(watchers, request.after, pages, listed);
      step.readChangedKeys(reads, this.#namespace, limits.stepKeys, (count) => {
        keysRead.value += count;
        if (number === this.#stepNumber) this.#answerWatchers(watchers, step, pages, first === undefined);
      });
    };
    logs.pages(request, (pages) => {
      if (number !== this.#stepNumber) return;
      const listedFrom = request.after[pages.length];
      // Without a majority of logs this node may be cut off, and its watchers would silently miss changes.
      if (2 * pages.filter((page) => page !== undefined).length <= pages.length)
        this.#failWatchersWithoutLogMajority(watchers);
      else if (listedFrom === LISTING_DONE) onPages(pages, undefined);
      else {
        const prefix = commonPrefix(watchers.map((watcher) => watcher.prefix));
        reads.list(this.#namespace, prefix, listedFrom, (listed) => onPages(pages, listed));
      }
    });
  }

  /**
   * Builds the log query for these watchers, starting at `from` or else at their lowest positions. If no watcher has a
   * position, the logs only report where they end.
   */
  #buildLogsRequest(watchers: readonly Watcher[], from?: Positions): LogsRequest {
    const { members } = this.#options.answers.tokens;
    const lowest = Array.from({ length: members.length + 1 }, () => LISTING_DONE);
    for (const { positions = [] } of watchers) {
      for (let log = 0; log < positions.length; log++) lowest[log] = Math.min(lowest[log], positions[log]);
    }
    const prefixes = coveringPrefixes(new Set(watchers.map(({ prefix }) => prefix))).map(textBytes);
    return { namespace: this.#namespace, members, prefixes, after: from ?? lowest };
  }

  #answerWatchers(
    watchers: readonly Watcher[],
    step: WatchStep,
    pages: readonly unknown[],
    isFromLowest: boolean,
  ): void {
    const { answers } = this.#options;
    let bytes = 0;
    let replies = 0;
    let isAtEnd = true;
    for (const watcher of [...watchers].sort((one, other) => one.servedAt - other.servedAt)) {
      if (!this.waiting.has(watcher)) continue;
      if (bytes > WATCH_STEP_REPLY_BYTES) {
        isAtEnd = false;
        break;
      }
      const outcome = step.outcomeOf(watcher);
      const wasListing = watcher.isListing;
      if (outcome.positions.some((position, log) => position !== watcher.positions?.[log]))
        watcher.servedAt = this.#stepNumber;
      watcher.positions = outcome.positions;
      watcher.hasStepped = true;
      if (outcome.kind === 'gap') answers.sendStartOrGap(watcher);
      else {
        isAtEnd &&= outcome.isAtEnd;
        if (outcome.versions.length !== 0 || wasListing !== watcher.isListing) {
          bytes += answers.sendVersions(watcher, outcome.versions, step.versions);
        } else if (outcome.isStuck) answers.fail(watcher, NO_QUORUM);
        else continue;
      }
      this.waiting.delete(watcher);
      replies++;
    }
    this.#hasLaggingWatchers = isFromLowest && !isAtEnd;
    const pauseMs = watchers.length * WATCH_PAUSE_MS_PER_WATCHER + replies * WATCH_PAUSE_MS_PER_REPLY;
    this.#finishStep(WATCH_PAUSE_MS + (isAtEnd ? pauseMs : 0));
    if (this.waiting.size === 0) return;
    if (!isAtEnd || this.#isStepRequested) this.#scheduleStep();
    else this.#longPollLogs(pages);
  }

  /** Long-polls the members' logs that answered the last query, and resumes the loop once one has a matching record. */
  #longPollLogs(pages: readonly unknown[]): void {
    const number = this.#stepNumber;
    const { namespace, prefixes, members, after } = this.#buildLogsRequest([...this.waiting]);
    const hasAnswered = (_: number, log: number): boolean => pages[log] !== undefined;
    const request = { namespace, prefixes, members: members.filter(hasAnswered), after: after.filter(hasAnswered) };
    this.#options.logs.longPollLogs(request, () => {
      if (number === this.#stepNumber) this.#scheduleStep();
    });
  }

  #failWatchersWithoutLogMajority(watchers: readonly Watcher[]): void {
    for (const watcher of watchers)
      if (this.waiting.delete(watcher)) this.#options.answers.fail(watcher, TOO_FEW_NODES_ANSWER);
    this.#finishStep(WATCH_PAUSE_MS);
    if (this.waiting.size !== 0) this.#scheduleStep();
  }

  #finishStep(pauseMs: number): void {
    this.#isStepping = false;
    this.#endedMs = this.#options.turn.nowMs;
    this.#pausedUntilMs = this.#endedMs + pauseMs;
  }
}

function longestWaiting(watchers: readonly Watcher[]): Watcher {
  return watchers.reduce((longest, watcher) => (watcher.servedAt < longest.servedAt ? watcher : longest));
}

const TOO_FEW_NODES_ANSWER: ReplyError = refusal(
  'unavailable',
  'half of the nodes or more do not answer this one, so it cannot report what has changed; the watch resumes once they do',
);
const NO_QUORUM: ReplyError = refusal(
  'unavailable',
  'too few replicas of a watched key answer; the watch resumes once they do',
);
