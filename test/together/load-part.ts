import { readdirSync } from 'node:fs';

/** `npm test` leaves the files of these folders out (package.json), and gets their tests from the parts in this folder. */
const FOLDERS = ['model', 'property', 'regression', 'simulation', 'unit'];
const PARTS = 3;

/**
 * Declares the tests of every third file in `FOLDERS`, so that they share one process. With a process for each file,
 * loading and compiling the product takes as long as the tests themselves.
 */
export async function loadPart(part: number): Promise<void> {
  const files = FOLDERS.flatMap((folder) =>
    readdirSync(new URL(`../../../test/${folder}`, import.meta.url))
      .filter((name) => name.endsWith('.test.ts') && !name.endsWith('.long.test.ts'))
      .map((name) => `../${folder}/${name.replace(/ts$/, 'js')}`),
  );
  const chosen = files.sort().filter((_, index) => index % PARTS === part - 1);
  // ava wants all tests declared in one tick, so one module imports all files statically.
  const imports = ['./isolate.js', ...chosen].map((file) => `import "${new URL(file, import.meta.url)}";`);
  await import(`data:text/javascript,${encodeURIComponent(imports.join(''))}`);
}
