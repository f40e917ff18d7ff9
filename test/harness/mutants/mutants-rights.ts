import type { Mutant } from './mutants.js';

const PLANTED: readonly Mutant[] = [
  {
    name: 'rights-stay-behind',
    why: "A script goes to its proposer without its sender's rights.",
    file: 'dist/src/redis/proposer/command-screen.js',
    find: 'this.#prependRights(granted, encoded);',
    replace: ';',
  },
  {
    name: 'script-names-its-key',
    why: "A proposer checks the name that a script gives its key, and not the operation's key.",
    file: 'dist/src/redis/proposer/transaction-runner.js',
    find: 'textBytes(this.#facts.key)',
    replace: 'undefined',
  },
  {
    name: 'refused-script-keeps-its-writes',
    why: 'What a script has written before a refusal is committed.',
    file: 'dist/src/redis/commands/core/key-space.js',
    find: 'this.rights !== undefined && isRefusal(reply)',
    replace: 'false',
  },
];

export const RIGHTS_MUTANTS: readonly Mutant[] = PLANTED.map((mutant) => ({ ...mutant, workload: 'rights' }));
