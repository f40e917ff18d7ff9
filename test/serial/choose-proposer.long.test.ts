import test from 'ava';
import { findPaths, firstHopsFrom } from '../../src/replicas/paths.js';
import { chooseProposer, type KeyFacts, type Standing } from '../../src/serial/choose-proposer.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';

const SOUND: Standing = {
  hasJustWoken: false,
  isSteady: true,
  isHeldDown: false,
  hasLastingFault: false,
  isLeaving: false,
};
const STILL = {
  occasion: 'operation',
  standing: SOUND,
  hops: 0,
  displaced: 0,
  heir: 0,
  isGivenUp: false,
  mayMove: true,
  zoneWriter: 0,
  isWantedHere: false,
  isGathered: false,
  spread: undefined,
  hasFullDisk: false,
  isHolderAwaited: false,
} as const;
/** Every combination of the facts that a node knows of itself. */
const STANDINGS = Object.entries(SOUND).reduce(
  (all, [name, value]) => all.flatMap((one) => [one, { ...one, [name]: !value }]),
  [SOUND],
);

/** Bit `size * from + to` of `links` says who reaches whom. */
function clusterOf(size: number, links: number, hung: number) {
  const replicas = Array.from({ length: size }, (_, at) => at + 1);
  const reaches = (from: number, to: number) => from === to || ((links >> (size * (from - 1) + to - 1)) & 1) === 1;
  const isMajority = (counts: (member: number) => boolean) => 2 * replicas.filter(counts).length > size;
  const isFit = (one: number) => one !== hung && isMajority((other) => other !== hung && reaches(one, other));
  const paths = replicas.map((self) =>
    findPaths(self, replicas, isMajority, { reaches, isDiskStalled: (one) => one === hung, roundTripMs: () => 0 }),
  );
  const factsAt = (self: number, holder: number): KeyFacts => ({
    ...STILL,
    self,
    replicas: Uint16Array.from(replicas),
    paths: paths[self - 1],
    holder,
  });
  return { replicas, reaches, isFit, factsAt };
}

/** Checks the rule for every holder and door. The node `woken` has just been frozen, and so is held down too. */
function faultsOf(size: number, links: number, hung: number, woken: number): string[] {
  const { replicas, reaches, isFit, factsAt } = clusterOf(size, links, hung);
  const route = (self: number, holder: number, sender = 0, hops = 0): number => {
    const facts = { ...factsAt(self, holder), hops, isGivenUp: sender !== 0 && sender === holder };
    if (self === woken) facts.standing = { ...SOUND, hasJustWoken: true, isHeldDown: true };
    const { proposer } = chooseProposer(facts);
    const next = facts.paths.firstHops[proposer] ?? 0;
    if (next === 0 || next === self) return next;
    return reaches(self, next) ? route(next, holder, self, hops + 1) : 0;
  };
  const doors = replicas.filter((door) => replicas.some((one) => reaches(door, one) && isFit(one)));
  return [0, ...replicas].flatMap((first) =>
    doors.flatMap((door) => {
      const holder = route(door, first);
      const name = `links ${links}, hung ${hung}, woken ${woken}, holder ${first}, door ${door}`;
      if (holder === 0 || !isFit(holder)) return `${name}: ${holder} cannot propose`;
      // Two fit nodes that cannot get to each other at all must take turns.
      const rival = doors.map((other) => route(other, holder)).find((one) => one !== holder);
      const isUnavoidable = rival !== undefined && !firstHopsFrom(holder, replicas, { reaches }).has(rival);
      return rival === undefined || isUnavoidable ? [] : `${name}: ${rival} bids against ${holder}`;
    }),
  );
}

/** A node always reaches itself, so those three bits make no difference. */
const LINKS_OF_THREE = Array.from({ length: 2 ** 9 }, (_, links) => links).filter(
  (links) => (links & 0b100010001) === 0,
);

/** What each of three nodes may know: on all links, with any hung disk and holder, and in every standing. */
function* everySituation(): Generator<KeyFacts> {
  for (const links of LINKS_OF_THREE)
    for (const hung of [0, 1, 2, 3]) {
      const { replicas, factsAt } = clusterOf(3, links, hung);
      for (const self of replicas)
        for (const holder of replicas.filter((one) => one !== self))
          for (const standing of STANDINGS) yield { ...factsAt(self, holder), standing };
    }
}

/** The first situation in which `more` does not bring the key here exactly if `takes`, or has any other effect. */
function wrongTaking(
  more: (self: number, holder: number) => Partial<KeyFacts>,
  takes: (facts: KeyFacts) => boolean,
): KeyFacts | undefined {
  for (const facts of everySituation()) {
    const { self, holder, paths } = facts;
    // An operation must be served, so no standing changes where a key goes without a wish.
    const expected =
      paths.firstHops[self] && takes(facts) ? self : chooseProposer({ ...facts, standing: SOUND }).proposer;
    if (chooseProposer({ ...facts, ...more(self, holder) }).proposer !== expected) return facts;
  }
  return undefined;
}

test('on all links among three nodes, whoever reaches a fit replica is served, and the key moves once', (t) => {
  for (const links of LINKS_OF_THREE)
    for (const hung of [0, 1, 2, 3]) for (const woken of [0, 1, 2, 3]) t.deepEqual(faultsOf(3, links, hung, woken), []);
});

test('on drawn links among five nodes too', (t) => {
  const random = new SimRandom(5);
  for (let draw = 0; draw < 1000; draw++)
    t.deepEqual(faultsOf(5, random.uint32() | (draw % 2 && random.uint32()), random.below(12), draw % 7), []);
});

test('a node bids when it is asked to, unless it has just woken from a freeze', (t) => {
  t.is(
    wrongTaking(
      () => ({ isGivenUp: true }),
      ({ standing }) => !standing.hasJustWoken,
    ),
    undefined,
  );
  const isWrong = (facts: KeyFacts) =>
    chooseProposer({ ...facts, occasion: 'rebid' }).proposer !== (facts.standing.hasJustWoken ? 0 : facts.self);
  t.is([...everySituation()].find(isWrong), undefined);
});

test('only a steady node attracts a key, and a busy database only after its hold-down', (t) => {
  const attracts = ({ standing, paths, holder }: KeyFacts) =>
    standing.isSteady && paths.firstHops[holder] !== undefined;
  const wanted = (spread: KeyFacts['spread']) => () => ({ isWantedHere: true, spread });
  t.is(
    wrongTaking((self) => ({ zoneWriter: self }), attracts),
    undefined,
  );
  t.is(wrongTaking(wanted(undefined), attracts), undefined);
  t.is(
    wrongTaking(wanted('kept'), (facts) => attracts(facts) && !facts.standing.isHeldDown),
    undefined,
  );
  t.is(
    wrongTaking(wanted('upset'), () => false),
    undefined,
  );
});

test('a successor bids on against the holder that it displaces, and against no other', (t) => {
  const { factsAt } = clusterOf(3, -1, 0);
  t.is(chooseProposer({ ...factsAt(2, 3), displaced: 3 }).proposer, 2);
  t.is(
    wrongTaking(
      (self, holder) => ({ displaced: 6 - self - holder }),
      () => false,
    ),
    undefined,
  );
});

test('the first replica that may propose claims the database of a failed holder, unless the bid would do harm', (t) => {
  let claims = 0;
  const isWrong = (facts: KeyFacts): boolean => {
    const { self, holder, replicas, paths, standing, hasFullDisk } = facts;
    const isNext = !paths.firstHops[holder] && replicas.find((one) => paths.firstHops[one] !== undefined) === self;
    const { proposer, reason } = chooseProposer({ ...facts, occasion: 'claim' });
    if (!isNext || hasFullDisk || standing.hasLastingFault || standing.isLeaving) return proposer !== 0;
    claims++;
    return proposer !== self || reason !== 'unfit';
  };
  t.is(
    [...everySituation()].find((facts) => isWrong(facts) || isWrong({ ...facts, hasFullDisk: true })),
    undefined,
  );
  t.true(claims > 1000);
});

test('a key leaves a holder that is far from the majority, and no wish takes it there', (t) => {
  const choose = (roundTripsMs: number[], self: number, holder: number, wishes = {}) => {
    const roundTripMs = (one: number, other: number) => (one === other ? 0 : roundTripsMs[one + other - 3]);
    const network = { reaches: () => true, isDiskStalled: () => false, roundTripMs };
    const paths = findPaths(self, [1, 2, 3], (counts) => [1, 2, 3].filter(counts).length > 1, network);
    const { proposer, reason } = chooseProposer({
      ...STILL,
      self,
      replicas: Uint16Array.of(3, 2, 1),
      paths,
      holder,
      ...wishes,
    });
    return `${proposer} ${reason ?? 'stays'}`;
  };
  const far = [0, 150, 150];
  t.deepEqual(
    [1, 2, 3].map((self) => choose(far, self, 3)),
    ['2 slow', '2 slow', '3 stays'],
  );
  t.is(choose(far, 1, 3, { mayMove: false }), '3 stays');
  t.is(choose(far, 3, 1, { zoneWriter: 3, isWantedHere: true }), '1 stays');
  t.is(choose([15, 40, 70], 1, 3), '3 stays');
  t.is(choose([15, 40, 70], 3, 1, { zoneWriter: 3 }), '3 zone');
  t.is(choose([0, 0, 1000], 2, 3), '1 slow', 'one link stalls');
  t.is(choose([Number.NaN, 40, 40], 1, 3), '3 stays', 'a node reports no round trips');
});
