import { Opcode, OutgoingBuffer } from '@memdb/protocol';
import test from 'ava';
import { SESSION_STALL_MS } from '../../src/server/limits.js';
import { type BareClient, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { writeKeyRequest } from '../harness/support/wire.js';

interface Running {
  readonly world: SimWorld;
  readonly session: SimSession;
  /** The logged reasons for closing stalled connections. */
  readonly reasons: () => string[];
}

function running(seed: number): Running {
  const world = new SimWorld(seed);
  world.network.behaviour.windowBytes = 65_536;
  const cluster = new SimCluster(world, { nodes: 1 });
  cluster.start();
  cluster.awaitReady();
  const reasons = (): string[] =>
    cluster
      .ports('n1')
      .telemetry.lines.filter(({ event }) => event === 'session-stalled')
      .map(({ fields }) => String(fields.reason));
  return { world, session: new SimSession(cluster), reasons };
}

function request(correlation: number, key: string): Uint8Array {
  const out = new OutgoingBuffer();
  writeKeyRequest(out, Opcode.get, correlation, 2000, 0, 0, LEVEL.quorum, key);
  return out.bytes.slice(0, out.end);
}

/** Asks for 4 MB, of which the client reads nothing yet. */
function askForMuch(session: SimSession, answered: () => void): BareClient {
  session.set('n1', 'big', 'x'.repeat(200_000));
  const client = session.to('n1');
  client.pause();
  client.together(() => {
    for (let index = 0; index < 20; index++) client.get('big', LEVEL.quorum, answered);
  });
  return client;
}

test('a connection that stalls in the middle of a frame is closed after a while, and the reason is logged', (t) => {
  const { world, session, reasons } = running(1);
  const client = session.to('n1');
  client.sendRaw(request(7, 'a key').subarray(0, 30));
  world.run(world.nowMs + SESSION_STALL_MS - 1000);
  t.false(client.closed);
  t.true(world.runUntil(() => client.closed, world.nowMs + 3000));
  t.is(reasons().length, 1);
  t.regex(reasons()[0], /sent no more of a frame/);
});

test('a connection stays open while a frame arrives slowly, or while it is idle between frames', (t) => {
  const { world, session, reasons } = running(2);
  const client = session.to('n1');
  const bytes = request(7, 'a key');
  let isAnswered = false;
  client.expectRaw(7, () => {
    isAnswered = true;
  });
  for (const byte of bytes) {
    t.false(client.closed || isAnswered);
    client.sendRaw(Uint8Array.of(byte));
    world.run(world.nowMs + SESSION_STALL_MS - 1000);
  }
  t.true(isAnswered);
  world.run(world.nowMs + 10 * SESSION_STALL_MS);
  t.false(client.closed);
  t.deepEqual(reasons(), []);
});

test('a client that reads its replies slowly stays connected', (t) => {
  const { world, session, reasons } = running(3);
  let answers = 0;
  const client = askForMuch(session, () => answers++);
  const before = world.nowMs;
  while (answers < 20 && !client.closed) {
    world.run(world.nowMs + SESSION_STALL_MS - 1000);
    client.resume();
    world.run(world.nowMs + 1);
    client.pause();
  }
  t.is(answers, 20);
  t.true(world.nowMs - before > 4 * SESSION_STALL_MS);
  t.deepEqual(reasons(), []);
});

test('a client that stops reading replies is disconnected after a while, and the reason is logged', (t) => {
  const { world, session, reasons } = running(4);
  const client = askForMuch(session, () => {});
  world.run(world.nowMs + SESSION_STALL_MS - 1000);
  t.deepEqual(reasons(), []);
  world.run(world.nowMs + 3000);
  t.deepEqual(reasons(), [`took no replies for ${SESSION_STALL_MS} ms`]);
  client.resume();
  t.true(world.runUntil(() => client.closed, world.nowMs + 1000));
});
