/** Part of `npm run build`: removes the compiled output of deleted sources, or a deleted test would still run. */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/** The folders that compile to a folder of the same name in `dist/`. */
const FOLDERS = ['src', 'test', 'bench', 'examples', 'scripts'];
const OUTPUT = /(\.js|\.d\.ts)(\.map)?$/;

for (const folder of FOLDERS.filter((name) => existsSync(join('dist', name)))) {
  for (const name of readdirSync(join('dist', folder), { recursive: true, encoding: 'utf8' })) {
    if (OUTPUT.test(name) && !existsSync(join(folder, name.replace(OUTPUT, '.ts')))) rmSync(join('dist', folder, name));
  }
}
