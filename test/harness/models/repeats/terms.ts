/** The rules of repeated writes (docs/design/quorum.md). The model can do without each. */
export interface RepeatRules {
  /** A client that gives an attempt up raises its Lamport counter to the bound of that attempt. */
  readonly jumps: boolean;
  /** No stamp exceeds the bound: not the first, not one after a refusal, and none in a round. */
  readonly boundsFirstStamp: boolean;
  readonly boundsNextStamp: boolean;
  readonly boundsRound: boolean;
  /** A node that forwards a write passes its bound on, and does not derive another from its own clock. */
  readonly forwardsBound: boolean;
  /** A pending write keeps its bound when it begins again in a new epoch. */
  readonly keepsBoundInEpoch: boolean;
  /** The answer to an attempt that was given up does not count. */
  readonly takesLastAnswerOnly: boolean;
  /** Of a client's unfinished writes only the last is repeated. The others follow it: they end when it does. */
  readonly repeatsLastWriteOnly: boolean;
  /** The last write must be acknowledged above the bounds of those that follow it, and at their consistency. */
  readonly coversBounds: boolean;
  readonly coversConsistency: boolean;
  /** Unanswered reads are sent again behind a repeat. */
  readonly readsFollow: boolean;
  /** A `cas` waits in the client for the plain writes before it. */
  readonly serialWaits: boolean;
  /** A serial key takes a repeat only if that cannot be a second effect. */
  readonly onceInRound: boolean;
}

export const REPEAT_RULES: RepeatRules = {
  jumps: true,
  boundsFirstStamp: true,
  boundsNextStamp: true,
  boundsRound: true,
  forwardsBound: true,
  keepsBoundInEpoch: true,
  takesLastAnswerOnly: true,
  repeatsLastWriteOnly: true,
  coversBounds: true,
  coversConsistency: true,
  readsFollow: true,
  serialWaits: true,
  onceInRound: true,
};

export const NEVER: number = Number.POSITIVE_INFINITY;

export type Kind = 'set' | 'delete' | 'get' | 'cas';
/** Null stands for no value. */
export type Value = string | null;

/** A call as its program sees it. Each value is written once. */
export interface Call {
  readonly id: number;
  readonly client: string;
  readonly kind: Kind;
  readonly value: Value;
  readonly expected: Value;
  readonly isAtOne: boolean;
  readonly ttl: number;
  readonly begin: number;
  /** `NEVER` unless it has succeeded, since a failed call may take effect at any time. */
  end: number;
  seen: Value;
  isApplied: boolean | undefined;
}

export const isPlainWrite = ({ kind }: { readonly kind: Kind }): boolean => kind === 'set' || kind === 'delete';

/** One attempt on one hop. */
export interface Request {
  readonly call: Call;
  /** Who gets the reply. */
  readonly sender: string;
  readonly isAtOne: boolean;
  /** The sender's Lamport counter at this attempt, and at the first one that may have had an effect, or `NEVER`. */
  readonly token: number;
  readonly since: number;
  readonly bound: number;
}

export interface Reply {
  /** `changed`: unknown, and no repeat can settle it. */
  readonly outcome: 'ok' | 'not-applied' | 'unknown' | 'changed';
  readonly counter?: number;
  readonly value?: Value;
  readonly isApplied?: boolean;
}

/** What a replica holds of the key. */
export interface Version {
  readonly counter: number;
  readonly node: number;
  readonly value: Value;
  readonly expiresAt: number;
  /** 0 until a round has been accepted. A promise makes a key serial before that. */
  readonly ballot: number;
  readonly isSerial: boolean;
  /** The replies to each `cas` by its id, and the plain version on which the first round has built. */
  readonly replies: ReadonlyMap<number, Reply>;
  readonly adopted?: Version;
}

export const compareVersions = (one: Version, other: Version): number =>
  one.ballot - other.ballot || one.counter - other.counter || one.node - other.node;

export const newestOf = (versions: readonly Version[]): Version =>
  versions.reduce((best, one) => (compareVersions(one, best) > 0 ? one : best));

export const valueAt = ({ value, expiresAt }: Version, now: number): Value => (expiresAt <= now ? null : value);

/** `ticket` stands for the coordinator's write or read, in one epoch. */
export type Message =
  | { readonly type: 'request'; readonly request: Request }
  | { readonly type: 'reply'; readonly request: Request; readonly reply: Reply }
  | { readonly type: 'store'; readonly version: Version; readonly ticket?: object }
  | { readonly type: 'stored'; readonly ticket: object; readonly isKept: boolean; readonly isSerial: boolean }
  | { readonly type: 'ask'; readonly ticket: object; readonly repair?: Version }
  | { readonly type: 'version'; readonly ticket: object; readonly version: Version };

/** A client or a node. Each message carries its sender's Lamport counter. */
export interface Party {
  readonly name: string;
  readonly isUp: boolean;
  clock: number;
  receive(from: string, message: Message): void;
}

/** How often each thing has happened, which shows that the schedules reach it. */
export interface Counts {
  writes: number;
  unknown: number;
  repeats: number;
  refusals: number;
  restamps: number;
  forwarded: number;
  crashes: number;
  moves: number;
  purges: number;
  expiredReads: number;
  writesAtOne: number;
}

export const noCounts = (): Counts => ({
  writes: 0,
  unknown: 0,
  repeats: 0,
  refusals: 0,
  restamps: 0,
  forwarded: 0,
  crashes: 0,
  moves: 0,
  purges: 0,
  expiredReads: 0,
  writesAtOne: 0,
});

/** What the parties share. */
export interface Surroundings {
  readonly rules: RepeatRules;
  readonly counts: Counts;
  /** How far a bound is ahead of its client's counter, and a lease of its node's. */
  readonly window: number;
  readonly lease: number;
  readonly now: number;
  /** The replicas that coordinate, and those together with the ones that the key moves to. */
  readonly replicas: readonly string[];
  readonly members: readonly string[];
  isQuorum(names: Iterable<string>): boolean;
  /** A later time than any before. Ballots are such times too. */
  tick(): number;
  send(from: Party, to: string, message: Message): void;
}
