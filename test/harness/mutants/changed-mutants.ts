import { MUTANTS, type Mutant } from './mutants.js';

/** The mutants that are planted in the code of these source files. */
export function mutantsIn(sources: readonly string[]): Mutant[] {
  const compiled = new Set(
    sources.map((path) =>
      (path.startsWith('src/') ? `dist/${path}` : path.replace('/src/', '/dist/')).replace(/\.ts$/, '.js'),
    ),
  );
  return MUTANTS.filter((mutant) => [mutant, ...(mutant.also ?? [])].some(({ file }) => compiled.has(file)));
}
