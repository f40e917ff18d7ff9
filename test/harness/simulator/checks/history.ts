import { Consistency } from '@memdb/protocol';

/** Stamps as the history keeps them; (0, 0) for a key that was never written. */
export interface SeenStamp {
  readonly counter: number;
  readonly node: number;
}

export type WriteOutcome = 'acknowledged' | 'not-applied' | 'unknown';

/** One set or delete of a client. `begun` and `answered` are moments, see `History.moment`. */
export interface WriteEvent {
  readonly id: number;
  readonly key: string;
  /** Undefined for a delete. */
  readonly value: string | undefined;
  readonly level: number;
  /** 0: it never expires. */
  readonly ttlMs: number;
  readonly begun: number;
  /** Virtual time of `begun` and `answered`. */
  readonly begunMs: number;
  answeredMs: number;
  /** Infinity while there is no answer. */
  answered: number;
  outcome: WriteOutcome;
  /** Undefined if the reply had no stamp, as with the client library, and none was found on a replica. */
  stamp: SeenStamp | undefined;
  /** Of a client that repeats writes: its session's counter at the answer, or infinity without an acknowledgement. */
  counterMax?: number;
}

/** The result of a read: the value, or only whether the key has one. */
export type Content = { readonly kind: 'value'; readonly value: string } | { readonly kind: 'present' | 'absent' };

/** One read that was answered. */
export interface ReadEvent {
  readonly key: string;
  /** Whether a majority or more was asked. */
  readonly quorum: boolean;
  readonly begun: number;
  readonly answered: number;
  readonly begunMs: number;
  readonly answeredMs: number;
  readonly stamp: SeenStamp | undefined;
  readonly content: Content;
  /** A backup repairs no replica, so it may have a write of unknown outcome that later reads miss. */
  readonly isOfBackup?: boolean;
}

/** One scan that was completed. */
export interface ScanEvent {
  readonly prefix: string;
  readonly begun: number;
  readonly ended: number;
  readonly keys: ReadonlySet<string>;
}

export const ABSENT: Content = { kind: 'absent' };
export const PRESENT: Content = { kind: 'present' };

export function contentOf(value: string | undefined): Content {
  return value === undefined ? ABSENT : { kind: 'value', value };
}

export function orderOf(a: SeenStamp, b: SeenStamp): number {
  return a.counter - b.counter || a.node - b.node;
}

/** Formats a stamp or a ballot. */
export function stampText(stamp: SeenStamp): string {
  return `${stamp.counter}/${stamp.node}`;
}

/** The first few characters of a value, and its length. */
export function valueText(value: string | undefined): string {
  return value === undefined ? 'nothing' : `"${value.slice(0, 24)}" (${value.length})`;
}

export function contentText(content: Content): string {
  return content.kind === 'value' ? valueText(content.value) : content.kind;
}

/** Whether a write was acknowledged at a consistency above `one`. */
export function isQuorumWrite({ outcome, level }: { readonly outcome: string; readonly level: number }): boolean {
  return outcome === 'acknowledged' && level !== Consistency.one;
}

/** The moment by which a write has had its effect. One at `one`, or of unknown outcome, may surface at any time. */
export function endOf({ outcome, level, answered }: WriteEvent): number {
  return outcome === 'unknown' || level === Consistency.one ? Number.POSITIVE_INFINITY : answered;
}

/** What the clients saw. A workload records it, and the checks judge it. */
export class History {
  readonly writes: WriteEvent[] = [];
  readonly reads: ReadEvent[] = [];
  readonly scans: ScanEvent[] = [];
  /** The folders that ranges have shown, each with the keys that it may stand for. */
  readonly folders: ScanEvent[] = [];
  #moment = 0;

  /** The next moment: a sequence number that orders all beginnings and answers of a run. */
  moment(): number {
    return ++this.#moment;
  }
}

/** Events by key, in their order. */
export function byKey<T extends { readonly key: string }>(events: readonly T[]): Map<string, T[]> {
  const keys = new Map<string, T[]>();
  for (const event of events) {
    const known = keys.get(event.key);
    if (known === undefined) keys.set(event.key, [event]);
    else known.push(event);
  }
  return keys;
}
