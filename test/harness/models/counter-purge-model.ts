import type { Model } from './explore.js';

/** A rule of docs/design/counters.md that the model can leave out. */
export type Flaw =
  | 'goes-on-after-survey'
  | 'digests-no-ids'
  | 'takes-covered-entries'
  | 'erases-needed-removals'
  | 'erases-late-removals';

/** Stamps, with 0 for none. */
interface Replica {
  entry: number;
  removal: number;
  watermark: number;
  /** The newest removal that it has ever held. */
  removed: number;
  /** What it has answered in the running purge, until it erases. */
  answer?: { digest: string; removal: number } | undefined;
}

interface State {
  /** The first one adds to the entry. */
  replicas: Replica[];
  adds: number;
  /** A bit for the stamp of each removal that a deletion has made. */
  removals: number;
  /** The highest counter of a survey that the first replica has answered. */
  surveyed: number;
  purge?: { counter: number; watermark: number; isAgreed: boolean } | undefined;
  broken?: string;
}

/**
 * One entry of a counter, with deletions and purges. Each of its states and removals may arrive anywhere, at any time, and again.
 * A purge may be given up at any step. Removed adds must not return, and no replica may acknowledge and drop an add that counts.
 */
export function counterPurgeModel(replicas: number, addsMax: number, flaw?: Flaw): Model {
  const texts: string[] = [];
  const numbers = new Map<string, number>();
  const numberOf = (state: State): number => {
    const text = JSON.stringify(state);
    return numbers.getOrInsertComputed(text, () => texts.push(text) - 1);
  };
  const empty = Array.from({ length: replicas }, () => ({ entry: 0, removal: 0, watermark: 0, removed: 0 }));
  return {
    first: [numberOf({ replicas: empty, adds: 0, removals: 0, surveyed: 0 })],
    next(from, step) {
      for (const [what, change] of stepsOf(JSON.parse(texts[from]), addsMax, flaw)) {
        const state = JSON.parse(texts[from]);
        change(state);
        step(numberOf(state), what);
      }
    },
    broken(number) {
      const state: State = JSON.parse(texts[number]);
      return state.replicas.some(({ entry, removal, removed }) => entry !== 0 && removal < removed)
        ? 'removed adds count again'
        : state.broken;
    },
  };
}

type Step = readonly [what: string, change: (state: State) => unknown];

function* stepsOf({ replicas, adds, removals, surveyed, purge }: State, addsMax: number, flaw?: Flaw): Generator<Step> {
  const [{ entry, removal }] = replicas;
  const mayGoOn = entry !== 0 || (removal !== 0 && (removal >= surveyed || flaw === 'goes-on-after-survey'));
  if (adds < addsMax && (adds === 0 || mayGoOn))
    yield ['add', (state) => Object.assign(state.replicas[0], { entry: ++state.adds })];
  for (const [at, replica] of replicas.entries()) {
    if (replica.entry !== 0)
      yield [`a deletion reads ${at}`, (state) => Object.assign(state, { removals: removals | (1 << replica.entry) })];
    for (let stamp = replica.removal + 1; stamp <= adds; stamp++) {
      if (stamp > replica.entry)
        yield [`entry ${stamp} reaches ${at}`, (state) => takeEntry(state, state.replicas[at], stamp, flaw)];
      if (removals & (1 << stamp))
        yield [`removal ${stamp} reaches ${at}`, (state) => takeRemoval(state.replicas[at], stamp)];
    }
    if (purge !== undefined && purge.isAgreed === (replica.answer !== undefined))
      yield [
        `${at} ${purge.isAgreed ? 'erases' : 'answers'}`,
        (state) => (purge.isAgreed ? erase : answer)(state, state.replicas[at], flaw),
      ];
  }
  if (adds !== 0) yield ['a purge begins', beginPurge];
}

function takeEntry(state: State, replica: Replica, stamp: number, flaw?: Flaw): void {
  if (replica.entry !== 0 || stamp >= replica.watermark || flaw === 'takes-covered-entries') replica.entry = stamp;
  else if (state.removals < 1 << stamp) state.broken = 'an add is acknowledged and dropped';
}

function takeRemoval(replica: Replica, stamp: number): void {
  if (replica.entry + replica.removal === 0 && stamp < replica.watermark) return;
  replica.removal = stamp;
  replica.removed = Math.max(replica.removed, stamp);
  if (replica.entry <= stamp) replica.entry = 0;
}

function beginPurge(state: State): void {
  for (const replica of state.replicas) replica.answer = undefined;
  state.purge = {
    counter: state.adds + 1,
    watermark: Math.max(...state.replicas.map((one) => one.watermark)),
    isAgreed: false,
  };
}

function answer(state: State, replica: Replica, flaw?: Flaw): void {
  const { purge, replicas } = state;
  if (purge === undefined) return;
  const shown = (stamp: number) => (stamp < purge.counter ? stamp : flaw === 'digests-no-ids' ? 0 : 'id');
  const { entry, removal } = replica;
  replica.answer = { digest: `${shown(entry)} ${removal < purge.watermark ? 0 : shown(removal)}`, removal };
  if (replica === replicas[0]) state.surveyed = purge.counter;
  purge.isAgreed = replicas.every((one) => one.answer?.digest === replica.answer?.digest);
}

function erase({ purge }: State, replica: Replica, flaw?: Flaw): void {
  replica.watermark = purge?.counter ?? 0;
  const wasSurveyed = replica.removal === replica.answer?.removal || flaw === 'erases-late-removals';
  if (wasSurveyed && replica.removal < replica.watermark && (replica.entry === 0 || flaw === 'erases-needed-removals'))
    replica.removal = 0;
  replica.answer = undefined;
}
