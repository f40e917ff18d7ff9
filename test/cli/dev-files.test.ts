import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { DevFiles } from '../../src/cli/dev/dev-files.js';

const MODULE = new URL('../../src/cli/dev/dev-files.js', import.meta.url).href;
const UPDATES = 50;

test('concurrent updates of cluster.json by several processes are not lost', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'memdb-dev-files-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const files = new DevFiles(directory);
  const nodes = [1, 2, 3].map((number) => {
    return { id: `${number}`, number, address: '', http: '', pid: null, dataDir: '' };
  });
  files.writeCluster({ clientUrl: '', adminUrl: '', redisUrl: null, manager: null, nodes });

  const exits = nodes.map(async ({ number }) => {
    const program = `import { DevFiles } from ${JSON.stringify(MODULE)};
      const files = new DevFiles(${JSON.stringify(directory)});
      for (let pid = 1; pid <= ${UPDATES}; pid++) {
        files.updateCluster(${number}, { pid });
        const noted = files.readCluster().nodes[${number - 1}].pid;
        if (noted !== pid) throw new Error('noted ' + pid + ', found ' + noted);
      }`;
    const child = spawn(process.execPath, ['--input-type=module', '--eval', program], { stdio: 'inherit' });
    t.teardown(() => child.kill('SIGKILL'));
    return (await once(child, 'exit'))[0];
  });
  t.deepEqual(await Promise.all(exits), [0, 0, 0]);
  t.deepEqual(
    files.readCluster()?.nodes.map(({ pid }) => pid),
    [UPDATES, UPDATES, UPDATES],
  );
});
