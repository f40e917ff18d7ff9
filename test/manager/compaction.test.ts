import { setImmediate } from 'node:timers/promises';
import { ErasureStep, MemDbError } from '@memdb/protocol';
import test from 'ava';
import { FORMAT_HIGHEST } from '../../src/model/cluster-format.js';
import { managerApp } from '../harness/support/manager-app.js';

test('the manager leads the nodes through an erasure one after the other, and shows which was away', async (t) => {
  const phases = new Map<number, string>();
  const rewritten: number[] = [];
  const compact = async (node: number, step: number): Promise<object> => {
    if (node === 2) throw new MemDbError('unavailable', 'It cannot be reached.');
    const before = phases.get(node);
    if (step === ErasureStep.release) phases.set(node, 'releasing');
    else if (before === 'releasing') phases.set(node, 'released');
    else if (step === ErasureStep.rewrite) phases.set(node, before === 'released' ? 'rewriting' : 'done');
    if (step === ErasureStep.rewrite) rewritten.push(node);
    return { phase: phases.get(node), left: 0, unreached: [], erasedUpToMs: null };
  };
  const topology = async () => ({
    settings: [{ name: 'format', value: `${FORMAT_HIGHEST}` }],
    nodes: [1, 2, 3].map((number) => ({ number })),
  });
  const app = managerApp({ admin: { compact, topology } });
  const ask = async (method: string): Promise<string[]> => {
    const { nodes } = (await (await app.call(method, '/compaction')).json()) as { nodes: { phase: string }[] };
    return nodes.map(({ phase }) => phase);
  };
  t.deepEqual(await ask('POST'), ['releasing', 'away', 'releasing']);
  while (phases.get(3) !== 'done') await setImmediate();
  t.deepEqual(
    [await ask('GET'), rewritten],
    [
      ['done', 'away', 'done'],
      [1, 1, 3, 3],
    ],
  );
});
