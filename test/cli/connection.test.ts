import test from 'ava';
import { commandsFor } from '../../src/cli/command-table.js';
import { runCli } from '../../src/cli/program.js';
import type { CliIo } from '../../src/terminal/cli-io.js';
import { BackupStage } from '../backup/backup-stage.js';

test('a restore and an import wait for a quorum, even with the URL of a program that waits for one replica', async (t) => {
  const stage = new BackupStage();
  await stage.backup({ target: stage.directory });
  const overrideOf = async (level: string, ...words: string[]): Promise<string | undefined> => {
    let override: string | undefined = 'not connected';
    const io = {
      environment: { MEMDB_URL: `memdb://app:${'A'.repeat(43)}@n1:10000/?consistency=${level}` },
      writeError: () => {},
      nowMs: () => 0,
      isDirectory: () => true,
      openDirectory: () => stage.ports.disk,
    } as Partial<CliIo> as CliIo;
    await runCli({
      ...{ arguments: words, version: '0', io, commandsFor },
      connect: async (_url, options) => {
        override = options?.consistency;
        throw new Error('no cluster');
      },
    });
    return override;
  };
  t.is(await overrideOf('one', 'restore', '--from', 'B'), 'quorum');
  t.is(await overrideOf('one', 'import', '-'), 'quorum');
  t.is(await overrideOf('all', 'import', '-'), undefined);
  t.is(await overrideOf('one', 'get', 'k'), undefined);
});
