import test from 'ava';
import { KINDS } from '../../../harness/support/restricted-keys.js';
import { checkEachCommand } from '../../support/rights-matrix.js';

for (const kind of KINDS.filter((one) => one !== 'shop')) {
  // The key `ranged` cannot name database 0 of the cluster.
  for (const database of kind === 'ranged' ? [16] : [0, 16]) {
    test.serial(
      `each Redis command in database ${database} obeys the rights of the key "${kind}", however it is sent`,
      (t) => checkEachCommand(t, kind, database),
    );
  }
}
