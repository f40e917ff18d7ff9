/** `npm run check`: verifies that each mutant still matches the compiled code and leaves valid syntax. */
import { readFileSync } from 'node:fs';
import { misfitOf } from './misfit.js';
import { MUTANTS } from './mutants.js';

const misfits = MUTANTS.flatMap((mutant) => {
  const why = misfitOf(mutant, (file) => readFileSync(file, 'utf8'));
  return why === undefined ? [] : [`the mutant ${mutant.name} does not fit: ${why}`];
});
console.log(`mutants: ${MUTANTS.length} patches, ${misfits.length} findings`);
for (const misfit of misfits) console.error(misfit);
process.exitCode = misfits.length === 0 ? 0 : 1;
