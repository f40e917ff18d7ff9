import type { Model, OnStep } from './explore.js';

/**
 * A watcher of one key that turns serial (docs/design/watch.md#logs-name-keys). Three owners take a plain write, and then rounds of
 * clients and of the watcher's own reads, each of which may stop anywhere. An Accept may come late, as copies do.
 */
export interface WatchRules {
  /** How many rounds may begin. */
  readonly ballots: number;
  /** Logs that are followed: all three, or fewer. */
  readonly logs: 1 | 2 | 3;
  /** A record of a promise names its key. It takes the place of the record before, which compaction may drop. */
  readonly isPromiseNamed: boolean;
  /** Where owners disagree, a read runs a round, and does not tell the highest that one of them has accepted. */
  readonly isReadDecided: boolean;
  /** A round stamps above the version that it starts from. */
  readonly isStampAbove: boolean;
  /** A name that comes while the key is read leads to another read. */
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

interface Copy {
  promised: number;
  accepted: number;
  /** The stamp of what it holds; 0: nothing. */
  version: number;
}

interface Owner extends Copy {
  readonly isFollowed: boolean;
  /** Its log has a record above the watcher's position that names the key. */
  isUnheard: boolean;
  /** The ballots that it has ever accepted, as bits. */
  votes: number;
  /** The read under way has its answer. */
  hasAnswered: boolean;
}

interface State {
  owners: Owner[];
  /** By ballot: the version that it proposes, -1 where it has none. */
  proposals: number[];
  /** The ballot that was decided last, 0 for none, and the version that the key has by that or by a plain majority. */
  decided: number;
  current: number;
  isNamed: boolean;
  /** A copy: the first answer. `plain`: the plain write is written back. A number: the ballot of its round. */
  read: 'none' | Copy | 'plain' | 'disagrees' | number;
  told: number;
  broken?: string;
}

/** Above the ballots, as the stamp of a write may be that the proposer has not heard of. */
const PLAIN = 40;
const OWNERS = [0, 1, 2];
const MAJORITIES = [
  [0, 1],
  [0, 2],
  [1, 2],
];

const isDecided = ({ owners }: State, ballot: number): boolean =>
  owners.filter(({ votes }) => (votes & (1 << ballot)) !== 0).length >= 2;

const rankOf = (owner: Owner): number =>
  ((((owner.version * 8 + owner.promised) * 8 + owner.accepted) * 32 + owner.votes) << 3) |
  (Number(owner.isFollowed) << 2) |
  (Number(owner.isUnheard) << 1) |
  Number(owner.hasAnswered);

/** Owners are alike, so they stand in the order of what they hold, and a trace calls each by its place at that step. */
export function watchModel(rules: WatchRules): Model {
  const states: State[] = [];
  const numbers = new Map<string, number>();
  const numberOf = (state: State): number => {
    const { owners, proposals, decided, current, isNamed, read, told, broken } = state;
    owners.sort((one, other) => rankOf(one) - rankOf(other));
    const first = typeof read === 'object' ? Object.values(read) : read;
    const name = [owners.map(rankOf), proposals, decided, current, isNamed, first, told, broken].join(' ');
    if (!numbers.has(name)) numbers.set(name, states.push(state) - 1);
    return numbers.get(name) as number;
  };
  const blank = { promised: 0, accepted: 0, version: 0, isUnheard: false, votes: 0, hasAnswered: false };
  const owners = OWNERS.map((at) => ({ ...blank, isFollowed: at < rules.logs }));
  return {
    first: [numberOf({ owners, proposals: [-1], decided: 0, current: 0, isNamed: false, read: 'none', told: 0 })],
    next: (number: number, step: OnStep): void => {
      const now = states[number];
      const attempt: Attempt = (what, change) => {
        const state = { ...now, owners: now.owners.map((owner) => ({ ...owner })) };
        change(state);
        step(numberOf(state), what);
      };
      ownerSteps(now, rules, attempt);
      watcherSteps(now, rules, attempt);
    },
    broken: (number) => {
      const { broken, owners, isNamed, read, told, current } = states[number];
      const isQuiet = !isNamed && read === 'none' && owners.every(({ isUnheard }) => !isUnheard);
      if (isQuiet && told !== current) return `all is heard, and the watcher has ${told} where the key has ${current}`;
      return broken;
    },
  };
}

type Attempt = (what: string, change: (state: State) => void) => void;

function ownerSteps(now: State, rules: WatchRules, attempt: Attempt): void {
  for (const [at, { promised, accepted, version, isFollowed }] of now.owners.entries()) {
    if (promised === 0 && version === 0) {
      attempt(`owner ${at} stores the plain write`, (state) => {
        Object.assign(state.owners[at], { version: PLAIN, isUnheard: isFollowed });
        const holders = state.owners.filter((owner) => owner.accepted === 0 && owner.version === PLAIN);
        if (state.decided === 0 && holders.length >= 2) state.current = PLAIN;
      });
    }
    for (const [ballot, proposal] of now.proposals.entries()) {
      if (proposal === -1 || ballot < promised || ballot === accepted) continue;
      attempt(`owner ${at} accepts ${proposal} in ballot ${ballot}`, (state) => {
        const owner = state.owners[at];
        Object.assign(owner, { promised: ballot, accepted: ballot, version: proposal, isUnheard: isFollowed });
        owner.votes |= 1 << ballot;
        if (isDecided(state, ballot) && ballot > state.decided)
          Object.assign(state, { decided: ballot, current: proposal });
      });
    }
  }
  if (now.proposals.length > rules.ballots) return;
  for (const asked of [[0], [1], [2], ...MAJORITIES])
    attempt(`a write is prepared at ${asked.join(' and ')}`, (state) => prepare(state, rules, asked, true));
}

/** The next ballot is promised by these owners. With a majority it has a proposal. */
function prepare(state: State, rules: WatchRules, asked: readonly number[], writes: boolean): void {
  const ballot = state.proposals.length;
  const owners = asked.map((at) => state.owners[at]);
  const { version } = newestOf(owners);
  for (const owner of owners)
    Object.assign(owner, { promised: ballot, isUnheard: owner.isFollowed && rules.isPromiseNamed });
  // A stamp is a counter and, in its last two bits, what tells proposers apart.
  const written = (((rules.isStampAbove ? Math.max(version >> 2, ballot) : ballot) + 1) << 2) | ballot;
  state.proposals = [...state.proposals, asked.length < 2 ? -1 : writes ? written : version];
}

function newestOf(copies: readonly Copy[]): Copy {
  return copies.reduce((one, other) =>
    (other.accepted - one.accepted || other.version - one.version) > 0 ? other : one,
  );
}

function watcherSteps(now: State, rules: WatchRules, attempt: Attempt): void {
  const { owners, isNamed, read, proposals } = now;
  for (const [at, { promised, accepted, version, isUnheard, hasAnswered }] of owners.entries()) {
    if (isUnheard) {
      attempt(`the log of owner ${at} names the key`, (state) => {
        state.owners[at].isUnheard = false;
        state.isNamed ||= rules.isReadAgain || read === 'none';
      });
    }
    if (read === 'none' && isNamed) {
      attempt(`a read hears owner ${at}`, (state) => {
        state.owners[at].hasAnswered = true;
        Object.assign(state, { isNamed: false, read: { promised, accepted, version } });
      });
    }
    if (typeof read === 'object' && !hasAnswered)
      attempt(`the read hears owner ${at}`, (state) => onQuorum(state, rules, read, owners[at]));
  }
  const holders = owners.filter(({ promised, version }) => promised === 0 && version === PLAIN);
  if (read === 'plain' && holders.length >= 2)
    attempt('the plain write is written back', (state) => tell(state, PLAIN));
  if (typeof read === 'number' && isDecided(now, read))
    attempt('the round of the read is decided', (state) => tell(state, proposals[read]));
  const needsRound =
    read === 'disagrees' ||
    typeof read === 'number' ||
    (read === 'plain' && owners.some(({ promised }) => promised !== 0));
  if (!needsRound || proposals.length > rules.ballots) return;
  for (const asked of MAJORITIES) {
    attempt(`the read prepares a round at ${asked.join(' and ')}`, (state) => {
      state.read = proposals.length;
      prepare(state, rules, asked, false);
    });
  }
}

function onQuorum(state: State, rules: WatchRules, one: Copy, other: Copy): void {
  for (const owner of state.owners) owner.hasAnswered = false;
  const isPlain = one.promised === 0 && other.promised === 0;
  if (isPlain ? one.version === other.version : one.accepted !== 0 && one.accepted === other.accepted)
    tell(state, one.version);
  else if (isPlain) state.read = 'plain';
  else if (rules.isReadDecided) state.read = 'disagrees';
  else tell(state, newestOf([one, other]).version);
}

function tell(state: State, version: number): void {
  if (version < state.told) state.broken = `it is told ${version} after ${state.told}`;
  const wasDecided = state.proposals.some((proposal, ballot) => proposal === version && isDecided(state, ballot));
  // What is told of a plain key stood on a majority, which promises may have come to since.
  if (!wasDecided && version !== 0 && version !== PLAIN) state.broken = `it is told ${version}, which is not decided`;
  state.told = version;
  state.read = 'none';
}
