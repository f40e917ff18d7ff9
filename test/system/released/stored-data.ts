import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import type { Client } from '@memdb/client';
import type { Disk } from '../../../src/ports/disk.js';
import { repository, temporaryDirectory } from '../e2e/memdb-process.js';
import type { Teardown } from '../e2e/teardown.js';

/** What `make-data-main.ts` has each release store. Undefined: the key was written and deleted. */
export const STRINGS: readonly (readonly [key: string, value: string | undefined])[] = [
  ...Array.from({ length: 60 }, (_, at) => {
    const key = `${['plain', 'serial', 'expiring'][at % 3]}:${at}`;
    return [key, at % 10 === 9 ? undefined : `of ${key}`] as const;
  }),
  ['plain:Zürich', ''],
  ['plain:long', 'long '.repeat(4000)],
];
export const COUNTERS: { readonly plain: bigint; readonly serial: bigint } = { plain: -(2n ** 60n), serial: 7n };
/** Serial keys that count up from 1 until the nodes are killed. The backup and the export precede them. */
export const LEDGERS: readonly string[] = ['ledger:a', 'ledger:b', 'ledger:c', 'ledger:d'];

/** The file `expected.json` of an archive. */
export interface Expected {
  readonly madeAtMs: number;
  /** What the release has answered to Redis commands. */
  readonly replies: [database: number, command: string, reply: unknown][];
  /** For each of `LEDGERS`, the last number that was acknowledged. */
  readonly acknowledged: readonly number[];
  /** What the release has returned for `describeSpaces`, if it has spaces. */
  readonly spaces?: unknown;
}

/** All that the spaces hold, as JSON has it. */
export async function describeSpaces(db: Client): Promise<unknown> {
  const spaces = [];
  for await (const name of db.spaces()) {
    const space = db.space(name);
    const rows = await Array.fromAsync(space.range(), ({ key, value }) => [key, value]);
    const { expiresAt } = await space.getVersion('expiring');
    const [fields, items] = [await space.hash('hash').getAll(), await space.list('list').range(0, -1)];
    spaces.push([name, (await space.size()).keys, await space.expiresAt(), rows, expiresAt, [...fields], items]);
  }
  return JSON.parse(JSON.stringify(spaces));
}

const FOLDER: string = join(repository, 'test/system/released');

/** The releases that have an archive, such as `0.3.0`. */
export function storedReleases(): string[] {
  return readdirSync(FOLDER).flatMap((name) => /^from-(.*)\.tar\.br$/.exec(name)?.[1] ?? []);
}

/** The unpacked archive of a release. */
export class StoredData {
  readonly directory: string;
  readonly expected: Expected;

  constructor(t: Teardown, release: string) {
    this.directory = temporaryDirectory(t);
    const input = brotliDecompressSync(readFileSync(join(FOLDER, `from-${release}.tar.br`)));
    execFileSync('tar', ['-x', '--no-same-owner', '-C', this.directory], { input });
    this.expected = JSON.parse(readFileSync(join(this.directory, 'expected.json'), 'utf8'));
  }

  /** The nodes that have a data directory. */
  get nodes(): string[] {
    return readdirSync(this.directory).filter((name) => /^n\d$/.test(name));
  }

  /** Copies a folder of the archive to the top of a simulated disk. */
  copy(folder: string, disk: Disk): void {
    const from = join(this.directory, folder);
    for (const path of readdirSync(from, { recursive: true, encoding: 'utf8' })) {
      if (statSync(join(from, path)).isDirectory()) disk.makeDirectory(path);
      else disk.replace(path, readFileSync(join(from, path)));
      disk.syncDirectory(dirname(path));
    }
  }
}
