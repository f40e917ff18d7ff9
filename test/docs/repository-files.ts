import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const repository: string = join(import.meta.dirname, '../../..');
const FOLDERS = 'src protocol ring clients clustermanager test bench scripts bin etc examples docs .ci'.split(' ');
const NOT_OURS = /(^|\/)(node_modules|dist)(\/|$)/;

function filesBelow(folder: string): string[] {
  return readdirSync(join(repository, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (NOT_OURS.test(path)) return [];
    return entry.isDirectory() ? filesBelow(path) : [path];
  });
}

export function read(path: string): string {
  return readFileSync(join(repository, path), 'utf8');
}

/** The project's own files, relative to the repository root. */
export const files: string[] = [
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  ...FOLDERS.flatMap(filesBelow),
];
export const pages: string[] = files.filter((path) => path.endsWith('.md'));

/** The anchor of a heading, as GitHub generates it. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');
}
