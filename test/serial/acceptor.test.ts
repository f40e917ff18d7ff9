import { type Ballot, FRESH_SERIAL_STATE, Namespace, SerialContent, type SerialState } from '@memdb/protocol';
import test from 'ava';
import { NO_OWN_VERSIONS } from '../../src/keys/own-versions.js';
import { isReplyError, type OnAnswer, SerialAcceptor, type SerialAcceptorOptions } from '../../src/serial/acceptor.js';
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
  const parts = { store: world.store, hashSeed, turn: { wallMs: 0, nowMs: 0 }, ballots: new Ballots(1, 0) };
  const acceptor = new SerialAcceptor(parts as SerialAcceptorOptions);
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

test('an acceptor confirms an expiry only by its own clock and links, and then refuses the proposals made so far', (t) => {
  const world = new StorageWorld(1, { partitions: 1 });
  world.untilAdmitted(4096);
  const [hash, name] = [world.hashOf('k'), Buffer.from('k')];
  const acceptor = new SerialAcceptor({
    store: world.store,
    turn: { wallMs: 100, nowMs: 0 },
    ballots: new Ballots(1, 0),
    sets: { ofHash: () => ({ members: [1] }) },
    lamport: { current: 50 },
    replica: { ownVersions: NO_OWN_VERSIONS },
    pulls: { dropDeferredPaxosState: () => {} },
    self: 1,
    generation: 3,
  } as unknown as SerialAcceptorOptions);
  const said: string[] = [];
  const note: OnAnswer = (answer) => said.push(isReplyError(answer) ? answer.code : answer.kind);
  const confirm = (expiresAtMs: number, restartSum: number): void =>
    acceptor.confirmExpiry(hash, { namespace: 0, key: name, expiresAtMs, restartSum }, note);
  confirm(101, 3);
  confirm(100, 4);
  confirm(100, 3);
  for (const counter of [50, 51]) {
    const accepted = { counter, node: 2, generation: 1 };
    acceptor.accept(0, hash, name, { ...FRESH_SERIAL_STATE, accepted, promised: accepted, isVote: true }, note);
  }
  world.settle();
  t.deepEqual(said, ['unavailable', 'unavailable', 'state', 'refused', 'accepted']);
});

test('an acceptor acknowledges an Accept only when a power cut cannot undo it', (t) => {
  for (const durability of ['sync', 'interval'] as const) {
    const world = new StorageWorld(1, { partitions: 1, durability });
    world.untilAdmitted(4096);
    const hash = world.hashOf('k');
    const parts = { store: world.store, turn: { wallMs: 0, nowMs: 0 }, ballots: new Ballots(1, 0) };
    const proposal = { ...FRESH_SERIAL_STATE, accepted: chosen, promised: chosen, isVote: true };
    const said: unknown[] = [];
    world.image.behaviour.isHung = true;
    new SerialAcceptor(parts as SerialAcceptorOptions).accept(Namespace.key, hash, KEY, proposal, (answer) =>
      said.push(answer),
    );
    world.store.commit();
    world.run(500);
    t.deepEqual(said, []);
    world.image.behaviour.isHung = false;
    world.run(500);
    t.deepEqual(said, [{ kind: 'accepted' }]);
    world.crash({ powerLoss: true });
    world.open();
    t.deepEqual(world.store.serial.read(Namespace.key, hash, viewOf(KEY), 0, KEY.length).accepted, chosen);
  }
});
