import { checkLinearizable, type Operation, type Verdict } from './linearizability.js';
import {
  appliedOutput,
  comparedBy,
  type RegisterInput,
  type RegisterOutput,
  registerModel,
  writtenBy,
} from './register-model.js';

export type RegisterOperation = Operation<RegisterInput, RegisterOutput>;

/**
 * Whether the history of one key is linearizable. Each write of unknown outcome doubles the search, and a cut leaves
 * dozens of them. So the outcome of the writes with a unique value is deduced first.
 */
export function checkRegister(history: readonly RegisterOperation[]): Verdict {
  return checkLinearizable(registerModel, settled(history));
}

/**
 * Returns a history that is equivalent for linearizability, with fewer operations of unknown outcome:
 *
 * - A value that was seen was written before the first answer that shows it, so its write has an outcome and an end.
 * - The write of a value that no operation saw can be left out, since later operations only overwrote it.
 */
export function settled(history: readonly RegisterOperation[]): RegisterOperation[] {
  const writers = writersOf(history);
  const operations = [...history];
  const seen = new Map<string, number>();
  const noteSeen = ({ output, answered }: RegisterOperation): void => {
    const value = output?.kind === 'value' ? output.value : output?.kind === 'compared' ? output.actual : undefined;
    if (value !== undefined) seen.set(value, Math.min(answered, seen.get(value) ?? Number.POSITIVE_INFINITY));
  };
  for (const operation of operations) noteSeen(operation);
  // A comparison that turns out to have applied has seen its expected value.
  for (let isNew = true; isNew;) {
    isNew = false;
    for (const [value, at] of writers) {
      const operation = operations[at];
      const answered = seen.get(value) ?? Number.POSITIVE_INFINITY;
      if (operation.output !== undefined || answered <= operation.begun || answered === Number.POSITIVE_INFINITY)
        continue;
      operations[at] = { ...operation, output: appliedOutput(operation.input), answered };
      noteSeen(operations[at]);
      isNew = true;
    }
  }
  const isOpen = ({ input, output }: RegisterOperation): boolean => output === undefined && input.kind !== 'get';
  const isUnseen = (operation: RegisterOperation, at: number): boolean => {
    const value = writtenBy(operation.input);
    return isOpen(operation) && value !== undefined && writers.get(value) === at && !seen.has(value);
  };
  // An operation that stays open may have seen an unseen value, so the write of that value stays too.
  const kept = new Set(operations.filter((operation, at) => !isUnseen(operation, at)));
  for (const operation of kept) {
    const { input } = operation;
    // An expiry does not prove that its value was there.
    const compared = isOpen(operation) ? comparedBy(input)?.expected : undefined;
    const found = input.kind === 'expire' ? input.value : compared;
    if (found === undefined) continue;
    const writer = writers.get(found);
    if (writer !== undefined) kept.add(operations[writer]);
  }
  const left = operations.filter((operation) => kept.has(operation));
  const newIndexOf = (at: number): number[] => (kept.has(operations[at]) ? [left.indexOf(operations[at])] : []);
  return left.map((one) => (one.after === undefined ? one : { ...one, after: one.after.flatMap(newIndexOf) }));
}

/** By value: the index of the operation that wrote it. Values with several writers are left out. */
function writersOf(history: readonly RegisterOperation[]): Map<string, number> {
  const writers = new Map<string, number>();
  const several = new Set<string>();
  for (const [at, { input }] of history.entries()) {
    const value = writtenBy(input);
    if (value === undefined) continue;
    if (writers.has(value)) several.add(value);
    writers.set(value, at);
  }
  for (const value of several) writers.delete(value);
  return writers;
}
