import { setTimeout as sleep } from 'node:timers/promises';
import type { Context } from '../context.js';
import type { Command } from '../generators/load.js';
import { memdbMetric, withMemdb } from '../peers/memdb.js';
import { fillWith, pipelinesTo } from './pipelines.js';
import { rowOfBytes } from './row.js';
import { PLAIN_SET, REFUSED_SET_NX, SET_NX } from './serial-loads.js';
import { TARGETS } from './targets.js';

const KEYS = 10_000;
/** For the third replica, which no reply waits for. */
const CATCH_UP_MS = 2000;

/** What a live serial key takes on each of three nodes, beside a plain one: its record and its part of the index. */
export async function serialBytesRows(context: Context): Promise<void> {
  context.progress('bytes of a serial key');
  const [plain] = await bytesAfterEach(context, [PLAIN_SET]);
  // A key may remember the operation that made its newest version. A refused one changes nothing, so it need not be remembered.
  const [written, later] = await bytesAfterEach(context, [SET_NX, REFUSED_SET_NX]);
  context.rows.push(
    rowOfBytes('a serial key after SET NX', 'plain key', written, plain, {}),
    rowOfBytes('a serial key after a second, refused SET NX', 'plain key', later, plain, TARGETS.serialBytes),
  );
}

async function bytesAfterEach(context: Context, commands: readonly Command[]): Promise<number[]> {
  return await withMemdb(
    context.children,
    { durability: 'sync', nodes: 3, profileDirectory: undefined },
    async (memdb) => {
      const ofAll = async (name: string): Promise<number> => {
        const values = await Promise.all(memdb.httpPorts.map((port) => memdbMetric(port, name)));
        return values.reduce((sum, value) => sum + value);
      };
      const bytes = async (): Promise<number> =>
        (await ofAll('memdb_record_bytes{use="live"}')) + (await ofAll('memdb_index_bytes'));
      const side = await pipelinesTo(context, memdb);
      const empty = await bytes();
      const results: number[] = [];
      for (const command of commands) {
        await fillWith(side, KEYS, command, 1);
        await sleep(CATCH_UP_MS);
        results.push(((await bytes()) - empty) / (await ofAll('memdb_keys')));
      }
      await side.generator.stop();
      return results;
    },
  );
}
