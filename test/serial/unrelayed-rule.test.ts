import test from 'ava';
import { HOPS_MAX } from '../../src/serial/choose-proposer.js';
import { UnrelayedRule } from '../../src/serial/old-format/unrelayed-rule.js';
import { SerialOperation } from '../../src/serial/operation.js';

test('below format 5 a replica sends an operation to the source of its pages, until the hops are used up', (t) => {
  const rule = new UnrelayedRule({
    self: 1,
    sets: { ofHash: () => ({ coordinates: true, members: [1, 2, 3], currentMask: 0b111 }) },
    pulls: { pageSourceOf: () => 2 },
    links: [undefined, undefined, { isUp: true }],
    health: { isResponsive: () => true },
    coordinator: { roundDriverOf: () => undefined },
  } as never);
  const after = (hops: number): number =>
    rule.route(Object.assign(new SerialOperation(), { target: { identity: 'n2', hops } }), true);
  t.deepEqual([1, HOPS_MAX - 1, HOPS_MAX].map(after), [2, 2, 1]);
});

/** The rule at a replica of a key that node 3 holds. The key is contended if it has `bidders`. */
function ruleAt(self: number, { format = 4, bidders = [] as number[], dead = 0, hasRoot = true } = {}): UnrelayedRule {
  return new UnrelayedRule({
    self,
    sets: {
      format,
      ofHash: () => ({ coordinates: true, members: [1, 2, 3], currentMask: 0b111 }),
      preferenceListOfHash: () => [1, 2, 3],
    },
    store: { lookup: () => true, found: { serial: true, head: { hasRoot, promisedNode: 3 } } },
    ballots: { isContended: () => bidders.length > 0, hasBid: (_: number, member: number) => bidders.includes(member) },
    pulls: { pageSourceOf: () => 0 },
    longKeys: { workerOf: () => 0 },
    links: Array(4).fill({ isUp: true }),
    health: { isResponsive: (member: number) => member !== dead },
    coordinator: { roundDriverOf: () => undefined },
    zones: { areSeveral: false },
    turn: { nowMs: 0 },
  } as never);
}

test('below format 5 all replicas agree on the proposer of a contended key', (t) => {
  const chosen = (more: object) =>
    [1, 3].map((self) => ruleAt(self, { bidders: [2, 3], ...more }).route(new SerialOperation(), false));
  t.deepEqual(chosen({}), [2, 2], 'the most preferred bidder');
  t.deepEqual(chosen({ dead: 2 }), [3, 3]);
  t.deepEqual(chosen({ format: 3 }), [3, 3], 'the highest bidder');
  t.deepEqual(chosen({ hasRoot: false }), [1, 1], 'a string needs no pages');
});

test("below format 5 only the first replica takes a key from its holder, and only for MemDB's clients", (t) => {
  const ofClient = Object.assign(new SerialOperation(), { sequence: 1, sessionHigh: -1 });
  t.deepEqual(
    [1, 2].map((self) => ruleAt(self).route(ofClient, false)),
    [1, 3],
  );
  t.is(ruleAt(1).route(new SerialOperation(), false), 3);
});
