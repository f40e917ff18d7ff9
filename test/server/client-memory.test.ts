import test from 'ava';
import { residentBytesFor } from '../../src/config/resident-memory.js';
import { ClientMemory } from '../../src/server/admission/client-memory.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';

const MiB = 2 ** 20;

test('client memory leaves the runtime 256 MiB of what a server has beyond its limit', (t) => {
  const turn = { wake: () => {}, addFirstStage: () => {} };
  const bytesFor = (limit: number): number =>
    new ClientMemory({ turn, telemetry: new NullTelemetry(), storageBytesMax: () => limit }).bytesMax;
  for (let limit = 256 * MiB; limit <= 16_384 * MiB; limit += 256 * MiB)
    t.true(limit + bytesFor(limit) + 256 * MiB <= residentBytesFor(limit), `${limit / MiB} MiB`);
  t.deepEqual([bytesFor(4096 * MiB), bytesFor(0)], [512 * MiB, 2048 * MiB]);
});
