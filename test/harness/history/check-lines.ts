import { checkRegister, type RegisterOperation } from '../simulator/checks/check-register.js';
import type { RegisterInput, RegisterOutput } from '../simulator/checks/register-model.js';
import { checkCounter, isOfCounter } from './history-counters.js';
import { encodeHistory, type HistoryLine, ordersOf } from './history-line.js';

/** Checks a history for linearizability. Returns one message for each key that violates it. */
export function checkLines(lines: readonly HistoryLine[]): string[] {
  const keys = new Map<string, HistoryLine[]>();
  for (const line of lines) keys.set(line.key, [...(keys.get(line.key) ?? []), line]);
  return [...keys].flatMap(([key, ofKey]) => {
    // Leaves out operations that certainly had no effect, and unanswered reads.
    const counted = ofKey.filter(
      ({ outcome, operation }) => outcome === 'ok' || (outcome === 'unknown' && operation !== 'get'),
    );
    const verdict = isOfCounter(ofKey[0]) ? checkCounter(ofKey) : checkRegister(operationsOf(counted));
    return verdict === 'linearizable' ? [] : [`the history of ${key} is ${verdict}:\n${encodeHistory(ofKey)}`];
  });
}

function operationsOf(lines: readonly HistoryLine[]): RegisterOperation[] {
  const orders = ordersOf(lines);
  return lines.map((line, at) => ({
    input: inputOf(line),
    output: outputOf(line),
    begun: line.start,
    answered: line.end ?? Number.POSITIVE_INFINITY,
    after: orders[at],
  }));
}

function inputOf({ operation, arguments: given }: HistoryLine): RegisterInput {
  switch (operation) {
    case 'get':
      return { kind: 'get' };
    case 'set':
      return { kind: 'set', value: given.value };
    case 'delete':
      return { kind: 'set', value: undefined };
    default:
      return { kind: 'cas', expected: given.expected ?? undefined, next: given.next ?? undefined };
  }
}

function outputOf({ operation, outcome, arguments: given, result }: HistoryLine): RegisterOutput | undefined {
  if (outcome !== 'ok') return undefined;
  if (operation === 'get') return { kind: 'value', value: result?.value ?? undefined };
  if (operation !== 'cas') return { kind: 'done' };
  const applied = result?.applied === true;
  return { kind: 'compared', applied, actual: (applied ? given.expected : result?.actual) ?? undefined };
}
