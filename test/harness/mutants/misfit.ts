import { parseSync } from 'rolldown/utils';
import type { Mutant } from './mutants.js';
import { replaceOnce } from './replace-once.js';

/** Why a mutant cannot be planted in the compiled code that `read` gives; undefined if it can. */
export function misfitOf(mutant: Mutant, read: (file: string) => string): string | undefined {
  const mutated = new Map<string, string>();
  try {
    for (const { file, find, replace } of [mutant, ...(mutant.also ?? [])]) {
      const source = mutated.get(file) ?? read(file);
      mutated.set(file, replaceOnce(source, find, replace));
      if (mutated.get(file) === source) return `it changes nothing in ${file}`;
    }
    for (const [file, source] of mutated) {
      const [error] = parseSync(file, source, { sourceType: 'module', showSemanticErrors: true }).errors;
      if (error !== undefined) return error.message;
    }
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
  return /^[A-Z].*\.$/.test(mutant.why) ? undefined : 'its reason is no sentence';
}
