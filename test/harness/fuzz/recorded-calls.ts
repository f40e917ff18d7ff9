import { createClient } from '@memdb/client';
import { frameBytes, frameOpcode, Opcode } from '@memdb/protocol';
import type { Transport } from '../../../src/ports/transport.js';
import { SIM_PORT, SimCluster } from '../simulator/world/sim-cluster.js';
import { SimWorld } from '../simulator/world/sim-world.js';
import { viewOf } from '../support/protocol-frames.js';
import { TEST_KEYS } from '../support/test-keys.js';

const HANDSHAKE: readonly number[] = [Opcode.hello, Opcode.proof];

/** The request frames that the real client sends for its serial calls, counters, collections, transactions and locks. */
export async function recordedCalls(): Promise<Uint8Array[]> {
  const world = new SimWorld(3);
  const cluster = new SimCluster(world, { nodes: 1, partitions: 16, awaits: true });
  cluster.start();
  cluster.awaitReady();
  const ports = world.createPorts('program', true);
  const sent: Uint8Array[] = [];
  const connect: Transport['connect'] = (address, handler) => {
    const connection = ports.transport.connect(address, handler);
    const write = connection.write.bind(connection);
    connection.write = (bytes, start, end, onSent) => {
      sent.push(Uint8Array.from(bytes.subarray(start, end)));
      return write(bytes, start, end, onSent);
    };
    return connection;
  };
  const seeds = [{ host: 'n1', port: SIM_PORT }];
  const db = createClient({ ports: { ...ports, transport: { connect } }, seeds, key: TEST_KEYS.client });
  const calls = async (): Promise<void> => {
    await db.cas('serial', undefined, 'a', { ttlMs: 1000 });
    await db.set('serial', 'b', { consistency: 'serial' });
    await db.get('serial', { consistency: 'serial' });
    for (const consistency of ['one', 'quorum', 'serial'] as const) {
      await db.counter('visits').add(1n, { consistency });
      await db.counter('window', { ttlMs: 1000 }).add(1n, { consistency });
      await db.counter('visits').get({ consistency });
    }
    await db.counter('visits').delete();
    for (const store of [db, db.atomic(16)]) {
      await store.hash('hash').set('field', 'value');
      await store.list('list').pushLast(['element']);
      await store.hash('hash').get('field');
    }
    await db.atomic(16).transaction(async (tx) => tx.set('a', `${await tx.get('a')}`));
    await (await db.lock('lock')).release();
    await db.close();
  };
  await world.settle(calls(), world.nowMs + 60_000);
  const frames: Uint8Array[] = [];
  for (const bytes of sent) {
    const view = viewOf(bytes);
    for (let at = 0; at < bytes.length; at += frameBytes(view, at))
      if (!HANDSHAKE.includes(frameOpcode(view, at))) frames.push(bytes.slice(at, at + frameBytes(view, at)));
  }
  return frames;
}
