import test from 'ava';
import { parsePreviewRequest } from '../../src/cli/commands/change.js';

test('the preview of a move keeps the zone or host that is not given, as the move does', (t) => {
  const node = () => ({ number: 2, zone: 'a', host: 'one' }) as never;
  const previewed = (options: object) => parsePreviewRequest('move', node, '2', undefined, options as never);
  t.deepEqual(previewed({ zone: 'b' }), { kind: 'move', node: 2, zone: 'b', host: 'one' });
  t.deepEqual(previewed({ host: 'two' }), { kind: 'move', node: 2, zone: 'a', host: 'two' });
});
