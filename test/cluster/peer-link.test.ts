import {
  FRAME_HEADER_BYTES,
  Opcode,
  parseUuid,
  Role,
  VALUE_BYTES_HARD_MAX,
  writeCounter,
  writeFrameHeader,
} from '@memdb/protocol';
import test from 'ava';
import { MajorityClock } from '../../src/cluster/links/majority-clock.js';
import { PeerLink } from '../../src/cluster/links/peer-link.js';
import { LamportClock } from '../../src/model/lamport-clock.js';
import { STREAM_WINDOW_BYTES } from '../../src/model/limits.js';
import type { Connection, ConnectionHandler } from '../../src/ports/transport.js';
import { Turn } from '../../src/ports/turn.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';
import { viewOf } from '../harness/support/protocol-frames.js';
import {
  clientIdentity,
  clientSecret,
  randomFrom,
  serverHandshake,
  toServer,
} from '../harness/support/protocol-handshake.js';

/** A connection whose kernel accepts none of the written bytes. */
class StuckConnection implements Connection {
  readonly remote = { host: 'n2', port: 1 };
  readonly written: Uint8Array[] = [];
  isDestroyed = false;

  write(bytes: Uint8Array, start: number, end: number): boolean {
    this.written.push(bytes.subarray(start, end));
    return false;
  }

  retainedBytes(): number {
    return this.written.reduce((sum, { length }) => sum + length, 0);
  }

  takenBytes(): number {
    return 0;
  }

  pause(): void {}

  resume(): void {}

  end(): void {}

  destroy(): void {
    this.isDestroyed = true;
  }
}

/** An established link on a connection that accepts no bytes. */
function stuck(onFrame = () => {}, refusalOf = (): string | undefined => undefined) {
  const ports = new SimWorld(1).createPorts('n1');
  const connection = new StuckConnection();
  let handler: ConnectionHandler | undefined;
  const transport = {
    listen: () => ({ close: () => {} }),
    connect: (_: unknown, dialing: ConnectionHandler): Connection => {
      handler = dialing;
      return connection;
    },
  };
  const context = {
    ...ports,
    transport,
    telemetry: new NullTelemetry(),
    turn: new Turn(ports.timers, ports.clock),
    lamport: new LamportClock({ start: 0, lease: () => {}, nowMs: () => 0 }),
    epoch: () => 1,
    refusalOf,
    openLinks: new Set<PeerLink>(),
    handshake: () => ({
      role: Role.client,
      keyId: 'app',
      secret: clientSecret,
      identity: parseUuid(clientIdentity),
      random: randomFrom(1),
    }),
  };
  const link = new PeerLink(2, () => connection.remote, context, {
    onUp: () => {},
    onDown: () => {},
    onFrame,
  });
  link.open();
  handler?.onOpen?.();
  const server = serverHandshake();
  while (!link.isUp && !connection.isDestroyed) {
    const { sent } = toServer(server, connection.written.pop() ?? new Uint8Array(0));
    handler?.onData(sent, viewOf(sent), 0, sent.length);
  }
  return { link, connection };
}

function send({ link }: { readonly link: PeerLink }, bytes: number): void {
  link.begin(0, 0, 0, 0, bytes);
  link.flush();
}

test('a link to a slow peer can buffer two flow-control windows of the largest values, but resets on far more', (t) => {
  const peer = stuck();
  // A new epoch begins while they are in flight, so all are sent again.
  for (let time = 0; time < 2; time++) send(peer, STREAM_WINDOW_BYTES + VALUE_BYTES_HARD_MAX);
  t.false(peer.connection.isDestroyed);
  for (let time = 0; time < 7; time++) send(peer, STREAM_WINDOW_BYTES);
  t.true(peer.connection.isDestroyed);
});

test('a link to a peer that this node refuses does not come up', (t) => {
  const { link, connection } = stuck(undefined, () => 'a later start is known');
  t.false(link.isUp);
  t.true(connection.isDestroyed);
});

test('once a peer is refused, none of its frames is handled, not even one that has arrived already', (t) => {
  let frames = 0;
  const { link, connection } = stuck(
    () => {
      frames++;
      link.reconnectIfPeerRejected();
    },
    () => (frames < 2 ? undefined : 'a later start is known'),
  );
  const bytes = new Uint8Array(3 * FRAME_HEADER_BYTES);
  for (const index of [0, 1, 2])
    writeFrameHeader(viewOf(bytes), index * FRAME_HEADER_BYTES, 0, Opcode.ping, 0, 0, 0, 0, 1);
  link.onData(bytes, viewOf(bytes), 0, bytes.length);
  t.is(frames, 2);
  t.true(connection.isDestroyed);
});

test('a late answer with the time does not make the own clock look fast', (t) => {
  const { link } = stuck();
  const ping = link.ping();
  // The peer has read its clock at once, and its answer takes four seconds.
  const [peerMs, heardMs] = [1_800_000_000_000, link.unansweredPingSinceMs + 4000];
  const reply = viewOf(new Uint8Array(8));
  writeCounter(reply, 0, peerMs);
  link.onPingReply(ping, reply, 0, 8, heardMs);
  const clock = new MajorityClock({ wallMs: () => peerMs + 4000, monotonicMs: () => heardMs });
  const reading = link.clock ?? t.fail();
  clock.update([reading, reading], heardMs);
  t.is(clock.wallMs(), peerMs + 4000);
});
