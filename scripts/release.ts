/**
 * `npm run release`: writes what people install into `release/` (or the folder that is named): the server and the client as
 * packages for npm, a Debian package, and a CycloneDX list of what they bundle.
 * Everything is copied from what `npm run build` made. Packages of an earlier run
 * are removed, and other files in the folder stay.
 */
import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { billOfMaterials } from './release/bill-of-materials.js';
import { packClient } from './release/client-package.js';
import { packDebian } from './release/debian-package.js';
import { packServer } from './release/server-package.js';

/** The files that this script writes, of any version. */
const PACKAGE = /^memdb-(client|server)-\d+\.\d+\.\d+(-[\w.]+)?\.(tgz|cdx\.json)$|^memdb_\d[^_]*_\w+\.deb$/;

const folder = resolve(process.argv[2] ?? 'release');
const packages = (): string[] => readdirSync(folder).filter((name) => PACKAGE.test(name));
mkdirSync(folder, { recursive: true });
for (const name of packages()) rmSync(join(folder, name));
packClient(folder);
packServer(folder);
const bill = billOfMaterials();
writeFileSync(
  join(folder, `memdb-server-${bill.metadata.component.version}.cdx.json`),
  `${JSON.stringify(bill, null, 2)}\n`,
);
const missing = packDebian(folder);
if (missing !== undefined) console.log(`no Debian package: ${missing}`);
for (const name of packages()) {
  console.log(`${(statSync(join(folder, name)).size / 1024).toFixed(0).padStart(6)} KiB  ${join(folder, name)}`);
}
