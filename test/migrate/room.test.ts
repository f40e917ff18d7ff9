import test from 'ava';
import { Room } from '../../src/migrate/target/room.js';

test('data must fit the memory of a machine, also without a configured limit', async (t) => {
  const nodes = [{ number: 1, uuid: '00000000-0000-4000-8000-000000000001' }];
  const admin = {
    status: async () => ({
      number: 1,
      databases: [],
      limits: [{ name: 'machine', unit: 'bytes', used: 0, max: 1000 }],
    }),
    topology: async () => ({ nodes, partitions: 1, replicas: 1, owners: [1], hashSeed: 0, settings: [] }),
  };
  const room = await Room.read({ client: { admin } } as never);
  const demand = room.newDemand();
  t.true(room.fits(demand));
  demand.add({ kind: 'key', key: Buffer.from('k'), value: Buffer.alloc(2000), expiresAtMs: undefined });
  t.false(room.fits(demand));
});
