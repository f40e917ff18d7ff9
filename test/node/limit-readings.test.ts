import test from 'ava';
import { type ComponentsWithLimits, readResourceLimitUsage } from '../../src/node/limit-readings.js';

/** What the readings of container and machine call used, for a node with 2,500 live bytes and 700 dead ones. */
function usedOf(memoryBytesMax: number, residentBytes: number): number[] {
  const store = {
    ...{ accountedBytes: 3200, liveBytes: 2500, unusedBytes: 1, candidates: {} },
    bounds: { memoryBytesMax, entriesMax: 0 },
    wouldExceedMemoryLimit: () => false,
  };
  const process = {
    containerMemory: () => ({ usedBytes: residentBytes, limitBytes: 4096 }),
    availableBytes: () => 4096 - residentBytes,
    residentBytes: () => residentBytes,
  };
  const node = { store, process, processes: 1, server: { clientSessions: [] }, redis() {}, connectionsMax: () => 1 };
  return readResourceLimitUsage(node as unknown as ComponentsWithLimits)
    .filter(({ name }) => name === 'container' || name === 'machine')
    .map(({ used }) => used);
}

test('dead records fill no container or machine that has room for the whole memory limit', (t) => {
  t.deepEqual(usedOf(3200, 3500), [2800, 2800]);
});

test('they do without a limit, with one that is too high, and when little is free', (t) => {
  t.deepEqual([usedOf(0, 3500), usedOf(4000, 3500), usedOf(3200, 4050)].flat(), [3500, 3500, 3500, 3500, 4050, 4050]);
});
