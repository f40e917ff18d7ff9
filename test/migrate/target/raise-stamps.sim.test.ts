import { raiseStamps } from '../../../src/migrate/target/raise-stamps.js';
import { staged } from '../../client/support/staged.js';

const GOAL: number = 2 ** 41;

staged(
  'stamps are raised in few round trips, also if the node dies amid them',
  { nodes: 3, hasOneOrder: true },
  async (t, stage) => {
    const { cluster, world, db } = stage;
    const messages = world.network.messages;
    await raiseStamps(db, { clusterId: 'other', stamp: GOAL }, 2000);
    t.true(world.network.messages - messages < 400, `${world.network.messages - messages} messages`);
    const clockOf = (name: string): number => cluster.node(name).lamport?.current ?? 0;
    const [asked] = cluster.names.toSorted((one, other) => clockOf(other) - clockOf(one));
    const raising = raiseStamps(db, { clusterId: 'other', stamp: 2 * GOAL }, 2000);
    while (db.session.token < 1.5 * GOAL) await stage.pause(0.1);
    cluster.crash(asked);
    await raising;
    await db.set('k', 'v');
    t.true(cluster.names.every((name) => name === asked || clockOf(name) > 2 * GOAL));
  },
);
