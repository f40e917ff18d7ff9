import type { Client } from '@memdb/client';
import { errorText } from '../checks/broken-promise.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import type { SimWorld } from '../world/sim-world.js';
import { ZonesStage } from '../world/zones-stage.js';
import { IncidentRun } from './incident-run.js';

/**
 * One zone writes a key twice, while it has not heard of the acknowledged writes of another. Neither write may be
 * answered before a majority has replaced those (docs/design/quorum.md#refusals). Random faults
 * hardly ever hide an acknowledged write from a whole zone.
 */
export async function simulateDistantWrites(options: SimulateOptions): Promise<RunReport> {
  const stage = new ZonesStage(40, { nodes: 3 }, options.seed);
  const run = new Run(stage.world, 'distant-writes');
  await writeUnaware(stage, run).catch((error) => run.fail(errorText(error)));
  return run.report(options, 'distant-writes', 1);
}

class Run extends IncidentRun<SimWorld> {
  /** `writeUnaware` has done the work. */
  protected execute(): void {}
}

async function writeUnaware(stage: ZonesStage, run: Run): Promise<void> {
  const [a, b, c] = [await stage.client('a'), await stage.client('b'), await stage.client('c')];
  // A client has only one write to a key in flight.
  const beside = await stage.client('a');
  for (const node of ['n2', 'n3']) stage.world.network.link(node, 'n1').detour(200);
  // These writes put the Lamport clock of zone b ahead, which zone a does not learn in time.
  const keys = [...Array.from({ length: 19 }, (_, at) => `other-${at}`), 'key'];
  await stage.settle(Promise.all(keys.map((key) => b.set(key, 'old'))));
  const write = async (writer: Client, value: string, delayMs: number): Promise<void> => {
    await stage.pause(delayMs);
    await writer.set('key', value);
    const copies = await Promise.all([b, c].map((db) => db.get('key', { consistency: 'one' })));
    if (!copies.includes('second')) run.fail(`the ${value} write is answered, and the other zones hold ${copies}`);
  };
  await stage.settle(Promise.all([write(a, 'first', 0), write(beside, 'second', run.random.between(2, 30))]));
}
