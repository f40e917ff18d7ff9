import { type Ballot, FRESH_SERIAL_STATE, Namespace, SerialContent, type SerialState } from '@memdb/protocol';
import test from 'ava';
import type { Replies } from '../../src/replies/replies.js';
import { SerialAcceptor } from '../../src/serial/acceptor.js';
import { Ballots } from '../../src/serial/ballots.js';
import { bytesOf, StorageWorld, viewOf } from '../harness/support/storage-world.js';

const KEY = bytesOf('k');
const chosen: Ballot = { counter: 20, node: 1, generation: 1 };
const between: Ballot = { counter: 25, node: 2, generation: 1 };
const kept: Ballot = { counter: 30, node: 1, generation: 1 };

// Repair may deliver a state before the proposer's own Accept. After that Accept the proposer continues in ballot 30
// without a Prepare. Unless the acceptor has promised 30, a round of ballot 25 could be decided in between and be lost.
test("a Paxos Accept still promises the proposer's next ballot if a repair delivered the same state first", (t) => {
  const world = new StorageWorld(1, { partitions: 1 });
  world.untilAdmitted(4096);
  const hash = world.hashOf('k');
  const { hashSeed } = world.store.placement;
  const acceptor = new SerialAcceptor(
    world.store,
    undefined as unknown as Replies,
    hashSeed,
    { wallMs: 0, nowMs: 0 },
    new Ballots(1, 0),
  );
  const said: unknown[] = [];
  const proposal: SerialState = {
    ...FRESH_SERIAL_STATE,
    accepted: chosen,
    promised: kept,
    isVote: true,
    content: SerialContent.value,
    stamp: { counter: chosen.counter, node: chosen.node },
    value: bytesOf('chosen'),
  };
  world.takeState('k', proposal, 'relay');
  acceptor.accept(Namespace.key, hash, KEY, proposal, (answer) => said.push(answer));
  world.settle();
  t.deepEqual(said.pop(), { kind: 'accepted' });
  acceptor.prepare(Namespace.key, hash, KEY, between, (answer) => said.push(answer));
  world.settle();
  t.deepEqual(said.pop(), { kind: 'refused', promised: kept });
  // A repeated Accept does not lower a later promise.
  const higher = { ...kept, counter: 40 };
  acceptor.prepare(Namespace.key, hash, KEY, higher, (answer) => said.push(answer));
  acceptor.accept(Namespace.key, hash, KEY, proposal, (answer) => said.push(answer));
  world.settle();
  world.crash({ powerLoss: true });
  world.open();
  t.deepEqual(world.store.serial.read(Namespace.key, hash, viewOf(KEY), 0, KEY.length).promised, higher);
});
