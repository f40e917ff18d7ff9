/**
 * A worker process: it answers each message with the report of one seed. Its optional argument names a mutant. That is
 * planted while modules load, so the simulator must be imported afterwards.
 */
import { plantMutant } from '../../mutants/plant-mutant.js';

const [mutant] = process.argv.slice(2);
const planted = mutant === undefined ? undefined : plantMutant(mutant);
const { simulate } = await import('./simulate.js');
planted?.confirm();

process.on('message', (options: Parameters<typeof simulate>[0]) => {
  void simulate(options).then((report) => process.send?.(report));
});
process.send?.('ready');
