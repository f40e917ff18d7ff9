import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

/** The root of the checkout. */
export const root: string = join(import.meta.dirname, '../../..');

/** The fields of a package.json that released packages inherit. */
export interface Manifest {
  readonly version: string;
  readonly description: string;
  readonly license: string;
  readonly engines: Readonly<Record<string, string>>;
  readonly exports: unknown;
  readonly optionalDependencies: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
}

export function readManifest(folder: string): Manifest {
  return JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8')) as Manifest;
}

/** Gives `work` an empty folder, which is gone afterwards. */
export function inStaging<Result>(work: (staging: string) => Result): Result {
  const staging = mkdtempSync(join(tmpdir(), 'memdb-release-'));
  try {
    return work(staging);
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

/** Copies a file or folder of the checkout, without what only a build needs. */
export function copy(from: string, to: string): void {
  cpSync(join(root, from), to, {
    recursive: true,
    filter: (path) => !/\.(map|tsbuildinfo|kept|tmp)$/.test(path),
  });
}

/** Writes `manifest` into the folder and packs it for npm into `target`. */
export function pack(staging: string, manifest: object, target: string): void {
  copy('LICENSE', join(staging, 'LICENSE'));
  writeFileSync(join(staging, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
  run('npm', ['pack', '--silent', '--pack-destination', target], staging);
}

/** Throws with what the command printed when it fails. */
export function run(command: string, words: readonly string[], cwd: string = dirname(root)): void {
  const { status, stdout, stderr, error } = spawnSync(command, words, { cwd, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${command} ${words.join(' ')} failed: ${error?.message ?? stdout + stderr}`);
}
