import { ErasureStep } from '@memdb/protocol';
import { rootKeyOf } from '../../src/model/root-keys.js';
import { staged } from '../client/support/staged.js';

staged(
  'a node that has released its keys also erases a database that it gets afterwards',
  { nodes: 3 },
  async (t, stage) => {
    await stage.db.database(16).set('key', 'value');
    await stage.pause(5000);
    const nodes = stage.cluster.names.flatMap((name) => stage.cluster.node(name).replication ?? []);
    const root = rootKeyOf(16, nodes[0].hashSeed);
    const numbers = stage.cluster.names.map((name) => stage.cluster.node(name).number);
    const proposer = numbers.indexOf(nodes[0].serial.spreader.caretakerOf(root));
    const heir = (proposer + 1) % 3;
    const { erasure, serial } = nodes[heir];
    const phase = () => erasure.onRequest(ErasureStep.report).phase;
    for (const one of nodes) one.erasure.onRequest(ErasureStep.release);
    while (phase() !== 'released') await stage.pause(100);

    await stage.db.database(16).get('key');
    nodes[proposer].serial.spreader.handOvers.begin(root, numbers[heir]);
    while (serial.spreader.caretakerOf(root) !== numbers[heir]) await stage.pause(1);
    t.is(phase(), 'releasing');
    await stage.pause(5000);
    t.is(phase(), 'released');
  },
);
