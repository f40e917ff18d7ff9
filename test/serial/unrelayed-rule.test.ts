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
