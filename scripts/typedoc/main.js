/**
 * Writes docs/api/ from the doc comments in the built client's `.d.ts` files. With `--check` it changes nothing, and fails unless
 * those pages are current. It is JavaScript, since TypeDoc's types need the older TypeScript of this workspace.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Application, Converter, ReflectionKind } from 'typedoc';

const root = join(import.meta.dirname, '../..');
const pages = join(root, 'docs/api');

async function write(out) {
  const app = await Application.bootstrapWithPlugins({ options: join(import.meta.dirname, 'typedoc.json'), out });
  // Programs get each handle from a call, and construct none.
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const found of project.getReflectionsByKind(ReflectionKind.Constructor)) project.removeReflection(found);
  });
  // TypeDoc gives a type without a comment that of the type which it extends, though that describes something else.
  let uncommented = [];
  const before = ({ project }) => {
    uncommented = project.getReflectionsByKind(ReflectionKind.Interface).filter(({ comment }) => !comment);
  };
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, before, 1000);
  const project = await app.convert();
  for (const found of uncommented) found.comment = undefined;
  // The index is in alphabetical order, and a page in that of the source. It does not matter to a reader where a member is declared.
  for (const group of project?.groups ?? []) group.children.sort((a, b) => a.name.localeCompare(b.name, 'en'));
  for (const found of Object.values(project?.reflections ?? {})) found.inheritedFrom = undefined;
  if (project !== undefined) await app.generateOutputs(project);
  if (project === undefined || app.logger.hasErrors()) throw new Error('TypeDoc has failed. Is the client built?');
}

if (process.argv.includes('--check')) {
  using fresh = mkdtempDisposableSync(join(tmpdir(), 'memdb-api-'));
  await write(fresh.path);
  if (spawnSync('diff', ['-ru', pages, fresh.path], { stdio: 'inherit' }).status !== 0) {
    console.error('docs/api/ differs from the doc comments. Run: npm run reference');
    process.exitCode = 1;
  }
} else await write(pages);
