import test from 'ava';
import { findPaths, firstHopsFrom } from '../../src/replicas/paths.js';
import { chooseProposer } from '../../src/serial/choose-proposer.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';

/** Checks the rule for every holder and door, where bit `size * from + to` of `links` says who reaches whom. */
function faultsOf(size: number, links: number, hung: number): string[] {
  const replicas = Array.from({ length: size }, (_, at) => at + 1);
  const reaches = (from: number, to: number) => from === to || ((links >> (size * (from - 1) + to - 1)) & 1) === 1;
  const isMajority = (counts: (member: number) => boolean) => 2 * replicas.filter(counts).length > size;
  const isFit = (one: number) => one !== hung && isMajority((other) => other !== hung && reaches(one, other));
  const paths = replicas.map((self) =>
    findPaths(self, replicas, isMajority, { reaches, isDiskHung: (one) => one === hung }),
  );
  const route = (self: number, holder: number, sender = 0, hops = 0): number => {
    const next = chooseProposer({ self, replicas, paths: paths[self - 1], holder, sender, wanted: 0, hops });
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
