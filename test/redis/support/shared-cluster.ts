import test from 'ava';
import type { RealNode } from '../../harness/support/real-node.js';
import { ProgramTeardown } from '../../system/e2e/teardown.js';
import { startCluster } from './node-client.js';

/** Three nodes for all tests of a file that runs alone. The array is filled before the first test. */
export function sharedCluster(): readonly RealNode[] {
  const nodes: RealNode[] = [];
  const teardown = new ProgramTeardown();
  test.before(async () => {
    nodes.push(...(await startCluster(teardown, 3)));
  });
  test.after.always(() => teardown.end());
  return nodes;
}
