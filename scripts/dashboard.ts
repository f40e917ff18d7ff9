/**
 * Last step of `npm run build`: builds the dashboard into `clustermanager/dist/dashboard/` unless it is up to date,
 * and copies it beside the output of `bundle.ts`. It is built ahead of time, so that a manager needs no build tools.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, readdirSync, rmSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

const folder = join(import.meta.dirname, '../../clustermanager');
const config = join(folder, 'dashboard/vite.config.ts');

const changed = (path: string): number => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
const sources = readdirSync(join(folder, 'dashboard'), { recursive: true, encoding: 'utf8' });
const newest = Math.max(...sources.map((name) => changed(join(folder, 'dashboard', name))));

if (changed(join(folder, 'dist/dashboard/index.html')) <= newest) {
  // Found from the workspace that depends on it.
  const vite = dirname(createRequire(join(folder, 'package.json')).resolve('vite/package.json'));
  const { status } = spawnSync(process.execPath, [join(vite, 'bin/vite.js'), 'build', '--config', config], {
    stdio: 'inherit',
  });
  if (status !== 0) process.exit(status ?? 1);
}
const beside = join(import.meta.dirname, '../program/dashboard');
rmSync(beside, { recursive: true, force: true });
cpSync(join(folder, 'dist/dashboard'), beside, { recursive: true });
