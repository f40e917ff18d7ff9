/** Imported first by the process of a test file that hunts the mutant `MEMDB_MUTANT`. */
import { plantMutant } from './plant-mutant.js';

plantMutant(process.env.MEMDB_MUTANT as string);
