import type { Model, OnStep } from './explore.js';

/**
 * Models a watcher of one key that turns serial (docs/design/watch.md#logs-name-keys). Three replicas receive a plain
 * write, then rounds of clients and of the watcher's own reads. A round may stop at any point, and an Accept may arrive
 * late, like a relayed state.
 */
export interface WatchRules {
  /** How many rounds may begin. */
  readonly ballots: number;
  /** How many of the three replicas' logs the watcher follows. */
  readonly logs: 1 | 2 | 3;
  /** A promise record triggers a read of its key, since it replaces the previous record, which compaction may drop. */
  readonly isPromiseNamed: boolean;
  /** If replicas disagree, a read runs a round instead of returning the highest accepted state. */
  readonly isReadDecided: boolean;
  /** A round stamps above the version that it starts from. */
  readonly isStampAbove: boolean;
  /** A notification that arrives while the key is being read triggers another read. */
  readonly isReadAgain: boolean;
}

export const WATCH_RULES: WatchRules = {
  ballots: 2,
  logs: 3,
  isPromiseNamed: true,
  isReadDecided: true,
  isStampAbove: true,
  isReadAgain: true,
};

interface ReplicaState {
  promised: number;
  accepted: number;
  /** The stamp of the stored version; 0: none. */
  version: number;
}

interface Replica extends ReplicaState {
  readonly isFollowed: boolean;
  /** Its log has a record above the watcher's position that names the key. */
  hasUnreadRecord: boolean;
  /** The ballots that it has ever accepted, as bits. */
  votes: number;
  /** The replica has answered the read in flight. */
  hasAnswered: boolean;
}

interface State {
  replicas: Replica[];
  /** By ballot: the version that it proposes, -1 where it has none. */
  proposals: number[];
  /** The last decided ballot (0: none), and the key's version by that ballot or by a plain majority. */
  decided: number;
  current: number;
  isNamed: boolean;
  /** The read in flight. An object: its first answer. `plain`: in read repair. A number: the ballot of its round. */
  read: 'none' | ReplicaState | 'plain' | 'disagrees' | number;
  delivered: number;
  broken?: string;
}

/** The stamp of the plain write. It is above all ballots, as that of a write unknown to the proposer may be. */
const PLAIN = 40;
const REPLICAS = [0, 1, 2];
const MAJORITIES = [
  [0, 1],
  [0, 2],
  [1, 2],
];

const isDecided = ({ replicas }: State, ballot: number): boolean =>
  replicas.filter(({ votes }) => (votes & (1 << ballot)) !== 0).length >= 2;

const rankOf = (replica: Replica): number =>
  ((((replica.version * 8 + replica.promised) * 8 + replica.accepted) * 32 + replica.votes) << 3) |
  (Number(replica.isFollowed) << 2) |
  (Number(replica.hasUnreadRecord) << 1) |
  Number(replica.hasAnswered);

/**
 * Builds the model. Replicas are sorted by state (symmetry reduction), so their numbers in a trace may change from step
 * to step.
 */
export function watchModel(rules: WatchRules): Model {
  const states: State[] = [];
  const numbers = new Map<string, number>();
  const numberOf = (state: State): number => {
    const { replicas, proposals, decided, current, isNamed, read, delivered, broken } = state;
    replicas.sort((one, other) => rankOf(one) - rankOf(other));
    const first = typeof read === 'object' ? Object.values(read) : read;
    const name = [replicas.map(rankOf), proposals, decided, current, isNamed, first, delivered, broken].join(' ');
    return numbers.getOrInsertComputed(name, () => states.push(state) - 1);
  };
  const blank = { promised: 0, accepted: 0, version: 0, hasUnreadRecord: false, votes: 0, hasAnswered: false };
  const replicas = REPLICAS.map((at) => ({ ...blank, isFollowed: at < rules.logs }));
  return {
    first: [
      numberOf({ replicas, proposals: [-1], decided: 0, current: 0, isNamed: false, read: 'none', delivered: 0 }),
    ],
    next: (number: number, step: OnStep): void => {
      const now = states[number];
      const attempt: Attempt = (what, change) => {
        const state = { ...now, replicas: now.replicas.map((replica) => ({ ...replica })) };
        change(state);
        step(numberOf(state), what);
      };
      replicaSteps(now, rules, attempt);
      watcherSteps(now, rules, attempt);
    },
    broken: (number) => {
      const { broken, replicas, isNamed, read, delivered, current } = states[number];
      const isQuiet = !isNamed && read === 'none' && replicas.every(({ hasUnreadRecord }) => !hasUnreadRecord);
      if (isQuiet && delivered !== current)
        return `all is heard, and the watcher has ${delivered} where the key has ${current}`;
      return broken;
    },
  };
}

type Attempt = (what: string, change: (state: State) => void) => void;

function replicaSteps(now: State, rules: WatchRules, attempt: Attempt): void {
  for (const [at, { promised, accepted, version, isFollowed }] of now.replicas.entries()) {
    if (promised === 0 && version === 0) {
      attempt(`owner ${at} stores the plain write`, (state) => {
        Object.assign(state.replicas[at], { version: PLAIN, hasUnreadRecord: isFollowed });
        const holders = state.replicas.filter((replica) => replica.accepted === 0 && replica.version === PLAIN);
        if (state.decided === 0 && holders.length >= 2) state.current = PLAIN;
      });
    }
    for (const [ballot, proposal] of now.proposals.entries()) {
      if (proposal === -1 || ballot < promised || ballot === accepted) continue;
      attempt(`owner ${at} accepts ${proposal} in ballot ${ballot}`, (state) => {
        const replica = state.replicas[at];
        Object.assign(replica, { promised: ballot, accepted: ballot, version: proposal, hasUnreadRecord: isFollowed });
        replica.votes |= 1 << ballot;
        if (isDecided(state, ballot) && ballot > state.decided)
          Object.assign(state, { decided: ballot, current: proposal });
      });
    }
  }
  if (now.proposals.length > rules.ballots) return;
  for (const acceptors of [[0], [1], [2], ...MAJORITIES])
    attempt(`a write is prepared at ${acceptors.join(' and ')}`, (state) => prepare(state, rules, acceptors, true));
}

/** The given replicas promise the next ballot. If they are a majority, it gets a proposal. */
function prepare(state: State, rules: WatchRules, acceptors: readonly number[], writes: boolean): void {
  const ballot = state.proposals.length;
  const replicas = acceptors.map((at) => state.replicas[at]);
  const { version } = newestOf(replicas);
  for (const replica of replicas)
    Object.assign(replica, { promised: ballot, hasUnreadRecord: replica.isFollowed && rules.isPromiseNamed });
  // A stamp is a counter with the proposer's id in its two lowest bits.
  const written = (((rules.isStampAbove ? Math.max(version >> 2, ballot) : ballot) + 1) << 2) | ballot;
  state.proposals = [...state.proposals, acceptors.length < 2 ? -1 : writes ? written : version];
}

function newestOf(answers: readonly ReplicaState[]): ReplicaState {
  return answers.reduce((one, other) =>
    (other.accepted - one.accepted || other.version - one.version) > 0 ? other : one,
  );
}

function watcherSteps(now: State, rules: WatchRules, attempt: Attempt): void {
  const { replicas, isNamed, read, proposals } = now;
  for (const [at, { promised, accepted, version, hasUnreadRecord, hasAnswered }] of replicas.entries()) {
    if (hasUnreadRecord) {
      attempt(`the log of owner ${at} names the key`, (state) => {
        state.replicas[at].hasUnreadRecord = false;
        state.isNamed ||= rules.isReadAgain || read === 'none';
      });
    }
    if (read === 'none' && isNamed) {
      attempt(`a read hears owner ${at}`, (state) => {
        state.replicas[at].hasAnswered = true;
        Object.assign(state, { isNamed: false, read: { promised, accepted, version } });
      });
    }
    if (typeof read === 'object' && !hasAnswered)
      attempt(`the read hears owner ${at}`, (state) => onQuorum(state, rules, read, replicas[at]));
  }
  const holders = replicas.filter(({ promised, version }) => promised === 0 && version === PLAIN);
  if (read === 'plain' && holders.length >= 2)
    attempt('the plain write is written back', (state) => deliver(state, PLAIN));
  if (typeof read === 'number' && isDecided(now, read))
    attempt('the round of the read is decided', (state) => deliver(state, proposals[read]));
  const needsRound =
    read === 'disagrees' ||
    typeof read === 'number' ||
    (read === 'plain' && replicas.some(({ promised }) => promised !== 0));
  if (!needsRound || proposals.length > rules.ballots) return;
  for (const acceptors of MAJORITIES) {
    attempt(`the read prepares a round at ${acceptors.join(' and ')}`, (state) => {
      state.read = proposals.length;
      prepare(state, rules, acceptors, false);
    });
  }
}

function onQuorum(state: State, rules: WatchRules, one: ReplicaState, other: ReplicaState): void {
  for (const replica of state.replicas) replica.hasAnswered = false;
  const isPlain = one.promised === 0 && other.promised === 0;
  if (isPlain ? one.version === other.version : one.accepted !== 0 && one.accepted === other.accepted)
    deliver(state, one.version);
  else if (isPlain) state.read = 'plain';
  else if (rules.isReadDecided) state.read = 'disagrees';
  else deliver(state, newestOf([one, other]).version);
}

function deliver(state: State, version: number): void {
  if (version < state.delivered) state.broken = `it is told ${version} after ${state.delivered}`;
  const wasDecided = state.proposals.some((proposal, ballot) => proposal === version && isDecided(state, ballot));
  // A plain version was on a majority when it was read, even if those replicas have promised since.
  if (!wasDecided && version !== 0 && version !== PLAIN) state.broken = `it is told ${version}, which is not decided`;
  state.delivered = version;
  state.read = 'none';
}
