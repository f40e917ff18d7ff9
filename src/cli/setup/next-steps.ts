import { basename } from 'node:path';
import type { PreparedMachine } from './cluster-folder.js';

/** What `memdb init` has done. */
export type InitAction = 'create' | 'add' | 'replace' | 'remove' | 'renew' | 'authority';

/** The shell commands that put the folders to use. `applicationSize` is a limit for which a new cluster has room. */
export function nextSteps(action: InitAction, machines: readonly PreparedMachine[], applicationSize: string): string[] {
  const start = action === 'renew' || action === 'authority' ? [] : ['--start'];
  const steps = machines.flatMap(({ host, folder }) => [
    [
      'scp',
      '-r',
      /^-|^[^/]*:/.test(folder) ? `./${folder}` : folder,
      `root@${host.includes(':') ? `[${host}]` : host}:`,
    ],
    // The remote shell reads the words once more.
    ['ssh', `root@${host}`, 'memdb', 'install', shellWord(basename(folder)), ...start],
  ]);
  if (action === 'create')
    steps.push(['ssh', `root@${machines[0].host}`, ...`memdb app create shop --memory ${applicationSize}`.split(' ')]);
  return steps.map((words) => words.map(shellWord).join(' '));
}

function shellWord(text: string): string {
  return /^[\w@:./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
