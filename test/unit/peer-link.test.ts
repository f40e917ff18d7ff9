import { parseUuid, Role, VALUE_BYTES_HARD_MAX } from '@memdb/protocol';
import test from 'ava';
import { PeerLink } from '../../src/cluster/links/peer-link.js';
import { LamportClock } from '../../src/model/lamport-clock.js';
import { STREAM_WINDOW_BYTES } from '../../src/model/limits.js';
import type { Connection, ConnectionHandler } from '../../src/ports/transport.js';
import { Turn } from '../../src/ports/turn.js';
import { SimWorld } from '../simulator/world/sim-world.js';
import { NullTelemetry } from '../support/null-telemetry.js';
import { viewOf } from '../support/protocol-frames.js';
import { clientIdentity, clientSecret, randomFrom, serverHandshake, toServer } from '../support/protocol-handshake.js';

/** A connection whose kernel takes none of what was written. */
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

/** A link that is up, over a connection that takes nothing. */
function stuck(): { link: PeerLink; connection: StuckConnection } {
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
    lamport: new LamportClock({ start: 0, lease: () => {} }),
    epoch: () => 1,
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
    onFrame: () => {},
  });
  link.open();
  handler?.onOpen?.();
  const server = serverHandshake();
  while (!link.isUp) {
    const { sent } = toServer(server, connection.written.pop() ?? new Uint8Array(0));
    handler?.onData(sent, viewOf(sent), 0, sent.length);
  }
  return { link, connection };
}

function send({ link }: { readonly link: PeerLink }, bytes: number): void {
  link.begin(0, 0, 0, 0, bytes);
  link.flush();
}

test('windows of the longest values may wait for a peer, and not much more', (t) => {
  const peer = stuck();
  // An epoch begins while they are on their way: all are sent again.
  for (let time = 0; time < 2; time++) send(peer, STREAM_WINDOW_BYTES + VALUE_BYTES_HARD_MAX);
  t.false(peer.connection.isDestroyed);
  for (let time = 0; time < 7; time++) send(peer, STREAM_WINDOW_BYTES);
  t.true(peer.connection.isDestroyed);
});
