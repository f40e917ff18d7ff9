import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './staging.js';

/** The manual and the files that it links to. They lie as in the checkout, so that the links among them hold. */
export const MANUAL: readonly string[] = [
  'README.md',
  'CHANGELOG.md',
  'SECURITY.md',
  'CONTRIBUTING.md',
  'LICENSE',
  'docs',
  'etc',
  'examples',
  'protocol/PROTOCOL.md',
  'protocol/memdb.proto',
  'ring/README.md',
];

export function copyManual(folder: string): void {
  // Somebody may have installed or run an example in this checkout.
  const filter = (path: string): boolean => !/\/(node_modules|\.memdb)$/.test(path);
  for (const path of MANUAL) cpSync(join(root, path), join(folder, path), { recursive: true, filter });
}
