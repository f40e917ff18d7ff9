import test from 'ava';
import { findPaths, firstHopsFrom } from '../../src/replicas/paths.js';
import { chooseProposer } from '../../src/serial/choose-proposer.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';

const STILL = { hops: 0, transferTarget: 0, mayMove: true, zoneWriter: 0, isWantedHere: false };

/** Checks the rule for every holder and door, where bit `size * from + to` of `links` says who reaches whom. */
function faultsOf(size: number, links: number, hung: number): string[] {
  const replicas = Array.from({ length: size }, (_, at) => at + 1);
  const reaches = (from: number, to: number) => from === to || ((links >> (size * (from - 1) + to - 1)) & 1) === 1;
  const isMajority = (counts: (member: number) => boolean) => 2 * replicas.filter(counts).length > size;
  const isFit = (one: number) => one !== hung && isMajority((other) => other !== hung && reaches(one, other));
  const paths = replicas.map((self) =>
    findPaths(self, replicas, isMajority, { reaches, isDiskHung: (one) => one === hung, roundTripMs: () => 0 }),
  );
  const route = (self: number, holder: number, sender = 0, hops = 0): number => {
    const facts = { ...STILL, self, replicas: Uint16Array.from(replicas), paths: paths[self - 1], holder, hops };
    const { proposer } = chooseProposer({ ...facts, transferTarget: sender !== 0 && sender === holder ? self : 0 });
    const next = facts.paths.firstHops[proposer] ?? 0;
    if (next === 0 || next === self) return next;
    return reaches(self, next) ? route(next, holder, self, hops + 1) : 0;
  };
  const doors = replicas.filter((door) => replicas.some((one) => reaches(door, one) && isFit(one)));
  return [0, ...replicas].flatMap((first) =>
    doors.flatMap((door) => {
      const holder = route(door, first);
      const name = `links ${links}, hung ${hung}, holder ${first}, door ${door}`;
      if (holder === 0 || !isFit(holder)) return `${name}: ${holder} cannot propose`;
      // Two fit nodes that cannot get to each other at all must take turns.
      const rival = doors.map((other) => route(other, holder)).find((one) => one !== holder);
      const isUnavoidable = rival !== undefined && !firstHopsFrom(holder, replicas, { reaches }).has(rival);
      return rival === undefined || isUnavoidable ? [] : `${name}: ${rival} bids against ${holder}`;
    }),
  );
}

test('on all links among three nodes, whoever reaches a fit replica is served, and the key moves once', (t) => {
  for (let links = 0; links < 2 ** 9; links++) for (const hung of [0, 1, 3]) t.deepEqual(faultsOf(3, links, hung), []);
});

test('on drawn links among five nodes too', (t) => {
  const random = new SimRandom(5);
  for (let draw = 0; draw < 1000; draw++)
    t.deepEqual(faultsOf(5, random.uint32() | (draw % 2 && random.uint32()), random.below(12)), []);
});

test('a key leaves a holder that is far from the majority, and no wish takes it there', (t) => {
  const choose = (roundTripsMs: number[], self: number, holder: number, wishes = {}) => {
    const roundTripMs = (one: number, other: number) => (one === other ? 0 : roundTripsMs[one + other - 3]);
    const network = { reaches: () => true, isDiskHung: () => false, roundTripMs };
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
