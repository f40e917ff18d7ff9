import { encodeBoundedAddReply, Opcode } from '@memdb/protocol';
import test from 'ava';
import type { FakeRequest } from '../harness/support/fake-server.js';
import { FakeWorld } from '../harness/support/fake-world.js';

/** Makes one call to nodes that hand each of its attempts to `onAttempt`, with all attempts so far. */
async function tryAdd(onAttempt: (attempts: FakeRequest[], fake: FakeWorld) => void) {
  const fake = new FakeWorld(3);
  const attempts: FakeRequest[] = [];
  for (const server of fake.cluster.servers)
    server.script = (request) => {
      if (request.opcode !== Opcode.counterTryAdd) return undefined;
      attempts.push(request);
      onAttempt(attempts, fake);
      return 'handled';
    };
  const db = await fake.connect();
  return fake.settle(db.counter('c').tryAdd(1n, { max: 5n }));
}

function answer(request: FakeRequest, applied: boolean): void {
  const reply = { stamp: { counter: 9, node: 1 }, applied, value: 5n, waitMs: applied ? 0 : 7 };
  request.session.sendBody(request, encodeBoundedAddReply(reply));
}

test('the late refusal of a first attempt yields to its hedge, which may count', async (t) => {
  const result = await tryAdd(([first, hedge], { world }) => {
    if (hedge === undefined) return;
    answer(first, false);
    world.at(world.nowMs + 50, () => answer(hedge, true));
  });
  t.deepEqual(result, { added: true, remaining: 0n, retryAfterMs: 0 });
});
