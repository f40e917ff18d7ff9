import type { Journal } from '../checks/journal.js';
import type { SimWorld } from '../world/sim-world.js';

/** A scan is given up after this many errors. */
const FAILURES_MAX = 3;

/** Collects the names of a scan in order, resuming after errors. Undefined after too many errors. */
export async function readScan(
  scan: AsyncIterator<string>,
  world: SimWorld,
  journal: Journal,
): Promise<string[] | undefined> {
  const names: string[] = [];
  world.chains++;
  for (let failures = 0; failures < FAILURES_MAX;) {
    try {
      const step = await scan.next();
      if (step.done === true) {
        world.chains--;
        return names;
      }
      names.push(step.value);
    } catch (error) {
      failures++;
      journal.note(undefined, () => `a scan stood still: ${error instanceof Error ? error.message : error}`);
    }
  }
  world.chains--;
  return undefined;
}
