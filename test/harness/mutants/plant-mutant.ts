import { register } from 'node:module';
import { MessageChannel } from 'node:worker_threads';
import { type Edit, mutantOf } from './mutants.js';

export interface Planted {
  /** Resolves when the module was loaded with the bug in it; rejects when it was not loaded, or the text not found. */
  confirm(): Promise<void>;
}

/**
 * Injects a mutant into its module at load time, by replacing text in the compiled code. Nothing changes on disk, and
 * the product needs no switch that could end up in a release.
 */
export function plantMutant(name: string): Planted {
  const { also = [], ...edit } = mutantOf(name);
  const planted = [edit, ...also].map((one) => plant(name, one));
  return {
    confirm: async () => {
      for (const { confirm } of planted) await confirm();
    },
  };
}

function plant(name: string, { file, find, replace }: Edit): Planted {
  const { port1, port2 } = new MessageChannel();
  const answer = new Promise<string>((resolve) => {
    port1.once('message', resolve);
  });
  const order: Edit = { file, find, replace };
  // A distinct URL for each edit: a hook module registered twice is one instance, and keeps only the last edit.
  const query = new URLSearchParams({ file, find });
  register(`./mutant-hook.js?${query}`, import.meta.url, { data: { order, port: port2 }, transferList: [port2] });
  return {
    confirm: async () => {
      const timeout = new Promise<string>((resolve) => {
        setTimeout(resolve, CONFIRM_MS, `${file} was not loaded`).unref();
      });
      const said = await Promise.race([answer, timeout]);
      port1.close();
      if (said !== 'planted') throw new Error(`the mutant ${name} cannot be planted: ${said}`);
    },
  };
}

/** Timeout for the hook's confirmation, which normally arrives long before `confirm` is called. */
const CONFIRM_MS = 5000;
