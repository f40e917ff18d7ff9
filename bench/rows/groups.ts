import type { Context } from '../context.js';
import { startGroupReaders } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { startReplicatedValkey } from '../peers/valkey.js';
import { ATOMIC_DATABASE, onThreeNodes } from './pipelines.js';
import { alternate, fill, type Side } from './rounds.js';
import { atLeast, rowOfRounds } from './row.js';

const READERS = 8;
const COUNT = 10;
const WARM_SECONDS = 20;

/** A consumer group in both kinds of database, beside the durable Valkey. */
export async function groupRows(context: Context): Promise<void> {
  const { children, options, rows } = context;
  const roundsOf = async (side: Side, ports: readonly number[]): Promise<RunResult[]> => {
    await side.generator.connect(ports, READERS);
    await fill([side], 0, READERS * COUNT);
    const [rounds] = await alternate(context, [side], COUNT, options.warmSeconds ?? WARM_SECONDS);
    await side.generator.stop();
    return rounds;
  };
  const valkey = await startReplicatedValkey(children);
  const peer = await roundsOf({ generator: startGroupReaders(children, 0), pids: valkey.pids }, valkey.ports);
  await valkey.stop();
  for (const database of [0, ATOMIC_DATABASE]) {
    const memdb = await onThreeNodes(context, `groups-${database}`, undefined, ({ credentials, pids, redisPorts }) =>
      roundsOf({ generator: startGroupReaders(children, database, credentials), pids }, redisPorts),
    );
    const title = `group of ${READERS} readers with XACK, COUNT ${COUNT}, database ${database}`;
    rows.push(rowOfRounds(title, 'Valkey', { memdb, peer }, atLeast(0.7)));
  }
}
