import test from 'ava';
import { waitingText } from '../../src/cli/dev/dev-text.js';

test('a node of memdb dev that waits names the other members that are stopped', (t) => {
  const nodes = [
    { id: 'a', pid: null },
    { id: 'b', pid: 7 },
    { id: 'c', pid: null },
    { id: '', pid: null },
  ];
  const text = (cluster?: object) => waitingText({ name: 'node1', index: 1 } as never, 'no majority', cluster as never);
  t.is(text(), 'memdb: node1 does not serve yet: no majority');
  t.is(text({ nodes }), `${text()}; node 3 does not run either: start it as well`);
});
