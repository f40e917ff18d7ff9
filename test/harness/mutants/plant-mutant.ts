import { registerHooks } from 'node:module';
import { mutantOf } from './mutants.js';
import { replaceOnce } from './replace-once.js';

export interface Planted {
  /** Throws unless the modules were loaded with the bug in them. */
  confirm(): void;
}

/**
 * Injects a mutant into its module at load time, by replacing text in the compiled code. Nothing changes on disk, and
 * the product needs no switch that could end up in a release. The import of a module fails if it lacks that text.
 */
export function plantMutant(name: string): Planted {
  const { also = [], ...first } = mutantOf(name);
  const edits = [first, ...also];
  const unloaded = new Set(edits.map(({ file }) => file));
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      const own = edits.filter(({ file }) => url.endsWith(`/${file}`));
      if (own.length === 0) return loaded;
      let source = Buffer.from(loaded.source as Uint8Array).toString();
      for (const { file, find, replace } of own) {
        source = replaceOnce(source, find, replace);
        unloaded.delete(file);
      }
      return { ...loaded, source };
    },
  });
  return {
    confirm() {
      if (unloaded.size !== 0) throw new Error(`the mutant ${name} cannot be planted: ${[...unloaded]} was not loaded`);
    },
  };
}
