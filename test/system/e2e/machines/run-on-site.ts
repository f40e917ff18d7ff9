import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { Program, repository, temporaryDirectory } from '../memdb-process.js';

const TOOLS = ['unshare', 'nsenter', 'setpriv', 'ip', 'useradd', 'curl', 'openssl', 'age-keygen'];

/** Runs a script with the functions of `site.sh`, and asserts that every command succeeds. Returns its output, unless skipped. */
export async function runOnSite(
  t: ExecutionContext,
  script: string,
  pythonModules: readonly string[] = [],
  tools: readonly string[] = [],
): Promise<string | undefined> {
  const missing = [...TOOLS, ...tools].filter((name) => spawnSync('sh', ['-c', `command -v ${name}`]).status !== 0);
  missing.push(...pythonModules.filter((name) => !existsSync(`/usr/lib/python3/dist-packages/${name}`)));
  if (process.getuid?.() !== 0 || missing.length > 0) {
    t.log(`skipped: needs root and ${missing.join(', ')}`);
    t.pass();
    return undefined;
  }
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'steps.sh'), `. "$REPOSITORY/test/system/e2e/machines/site.sh"\n${script}\nexit 0\n`);
  const { code, stdout, stderr } = await new Program(t, '', [], {
    directory,
    environment: { REPOSITORY: repository, NODE: process.execPath },
    through: ['unshare', '--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc', 'bash', 'steps.sh'],
  }).ended;
  t.is(code, 0, `${stdout}${stderr}`);
  return `${stdout}`;
}
