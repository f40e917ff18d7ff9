import test from 'ava';
import { blockingNodesText, lostMajorityText } from '../../src/model/away-text.js';

const nodes = (count: number): { number: number; uuid: string; address: string; standing: 'member' }[] =>
  Array.from({ length: count }, (_, index) => ({
    number: index + 1,
    uuid: `00000000-0000-4000-8000-${String(index).padStart(12, '0')}`,
    address: `h${index + 1}:1`,
    standing: 'member',
  }));

const hindrance = (count: number, away: readonly number[], awaited: readonly number[] = away): string =>
  blockingNodesText({
    nodes: nodes(count),
    isAway: (node) => away.includes(node),
    isAwaited: (node) => awaited.includes(node),
    isPending: false,
  }) ?? 'nothing';

test('with a majority up, a blocked reconfiguration names the missing nodes and how to proceed without them', (t) => {
  t.is(hindrance(3, []), 'nothing');
  t.is(hindrance(3, [2], []), 'nothing', 'the one that is away is the one that is removed');
  t.regex(
    hindrance(3, [2]),
    /^node 2 \(h2:1\) cannot be reached: bring it back, .* memdb remove 2, or memdb replace 2/,
  );
  t.regex(hindrance(5, [2, 4], [4]), /^node 4 .* memdb remove 4/);
});

test('a node at whose address an empty one waits is not said to be unreachable', (t) => {
  const text = (away: number[]) =>
    blockingNodesText({
      nodes: nodes(3),
      isAway: (node) => away.includes(node),
      isAwaited: () => true,
      isPending: false,
      joiningAt: ['h2:1'],
    }) ?? '';
  t.regex(text([2]), /^node 2 \(h2:1\) has started without its data: put the data directory back, .* memdb replace 2$/);
  t.regex(
    text([2, 3]),
    /^node 2 \(h2:1\) has started without its data, node 3 \(h3:1\) cannot be reached, and without/,
  );
});

test('when a majority is down, the error message does not suggest removing nodes, since that needs a majority', (t) => {
  for (const awaited of [[2], [3], [2, 3]]) {
    const text = hindrance(3, [2, 3], awaited);
    t.regex(text, /^node 2 \(h2:1\), node 3 \(h3:1\) cannot be reached, .* bring 1 of them back\. .* memdb salvage/);
    t.notRegex(text, /memdb remove|memdb replace/);
  }
  t.regex(hindrance(2, [2]), /bring it back/);
  t.regex(hindrance(5, [1, 2, 3, 4]), /bring 2 of them back/);
  t.is(
    lostMajorityText(nodes(4), (node) => node === 1),
    undefined,
  );
  // Two of four are not a majority.
  t.regex(lostMajorityText(nodes(4), (node) => node < 3) ?? '', /bring 1 of them back/);
});
