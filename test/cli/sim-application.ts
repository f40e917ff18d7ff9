import type { Client } from '@memdb/client';
import { registerCompare } from '../../src/cli/commands/compare.js';
import { registerDelete } from '../../src/cli/commands/delete.js';
import { registerExport } from '../../src/cli/commands/export.js';
import { registerImport } from '../../src/cli/commands/import.js';
import { registerJobs } from '../../src/cli/commands/jobs.js';
import { registerKeysCommand } from '../../src/cli/commands/keys.js';
import { registerRedis } from '../../src/cli/commands/redis.js';
import { registerCas, registerContains, registerGet, registerSet } from '../../src/cli/commands/single-key.js';
import { registerSpaceCommand } from '../../src/cli/commands/space.js';
import { Applications } from '../../src/provisioning/applications.js';
import type { CliIo } from '../../src/terminal/cli-io.js';
import type { BackupStage } from '../backup/backup-stage.js';
import { applicationClient, operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { runCommand } from '../harness/simulator/actors/command-line.js';

/** `wrap` may stand between the command and its client. */
export type Memdb = (
  words: string[],
  io?: Partial<CliIo>,
  wrap?: (client: Client) => Client,
) => Promise<{ code: number; text: string }>;

const commands = [
  registerCompare,
  registerDelete,
  registerExport,
  registerImport,
  registerJobs,
  registerKeysCommand,
  registerRedis,
  registerCas,
  registerContains,
  registerGet,
  registerSet,
  registerSpaceCommand,
];

/** Creates an application, and returns its client and a function that runs `memdb` with its URL. */
export async function application(
  { cluster, ports }: BackupStage,
  name: string,
): Promise<{ db: Client; memdb: Memdb }> {
  const access = await new Applications(operatorOptions(cluster, ports, 10_000)).create(name, {
    memory: '8MiB',
    databases: 2,
  });
  const connect = async (): Promise<Client> => {
    const client = applicationClient(cluster, ports, access, { timeoutMs: 5000 });
    await client.ready();
    return client;
  };
  const memdb: Memdb = (words, io = {}, wrap = (client) => client) =>
    runCommand(ports, () => connect().then(wrap), commands, words, {
      environment: { MEMDB_URL: access.clientUrl },
      nowMs: () => ports.clock.wallMs(),
      ...io,
    });
  return { db: await connect(), memdb };
}

/** What lets a command read this text as its file. */
export function fileWith(text: string): Partial<CliIo> {
  return {
    isFile: () => true,
    async *readChunks() {
      yield Buffer.from(text);
    },
  };
}

/** A text in JSON Lines. */
export const linesOf = (...lines: (object | string)[]): string =>
  lines.map((line) => `${typeof line === 'string' ? line : JSON.stringify(line)}\n`).join('');
