import test from 'ava';
import * as fc from 'fast-check';
import { checkRegister, type RegisterOperation, settled } from './check-register.js';
import { checkLinearizable } from './linearizability.js';
import { type RegisterInput, registerModel } from './register-model.js';

const NEVER = Number.POSITIVE_INFINITY;

/** Absent, or one of a few values, so that a history has both repeated and unique writes. */
const value = fc.option(fc.constantFrom('a', 'b', 'c', 'd', 'e'), { nil: undefined });

const request: fc.Arbitrary<RegisterInput> = fc.oneof(
  fc.constant({ kind: 'get' } as const),
  fc.record({ kind: fc.constant('set' as const), value }),
  fc.record({ kind: fc.constant('cas' as const), expected: value, next: value }),
);

const expiry: fc.Arbitrary<RegisterInput> = fc.record({
  kind: fc.constant('expire' as const),
  value: fc.constantFrom('a', 'b', 'c', 'd', 'e'),
});

const input: fc.Arbitrary<RegisterInput> = fc.oneof(
  { weight: 9, arbitrary: request },
  { weight: 1, arbitrary: expiry },
);

interface Step {
  readonly input: RegisterInput;
  readonly begun: number;
  readonly lasts: number;
  readonly isUnknown: boolean;
  /** For an operation of unknown outcome: whether it took effect. */
  readonly happens: boolean;
  /** A wrong value to answer instead of the true one. */
  readonly lie: { readonly value: string | undefined } | undefined;
}

const steps: fc.Arbitrary<Step[]> = fc.array(
  fc.record({
    input,
    begun: fc.integer({ min: 0, max: 12 }),
    lasts: fc.integer({ min: 1, max: 8 }),
    isUnknown: fc.boolean(),
    happens: fc.boolean(),
    lie: fc.option(fc.record({ value }), { nil: undefined, freq: 8 }),
  }),
  { maxLength: 8 },
);

/** The history that clients see if the operations take effect in this order. Most are linearizable. */
function historyOf(taken: readonly Step[]): RegisterOperation[] {
  let state: string | undefined;
  return taken.map(({ input, begun, lasts, isUnknown, happens, lie }, index) => {
    const times = { begun: begun + index * 3, answered: begun + index * 3 + lasts * 4 + 0.5 };
    const before = state;
    const open = { input, begun: times.begun, output: undefined, answered: NEVER };
    if (isUnknown && !happens) return open;
    if (input.kind === 'set') state = input.value;
    if (input.kind === 'cas' && input.expected === before) state = input.next;
    if (input.kind === 'expire' && input.value === before) state = undefined;
    if (isUnknown) return open;
    const shown = lie === undefined ? before : lie.value;
    if (input.kind === 'get') return { input, output: { kind: 'value', value: shown }, ...times };
    if (input.kind !== 'cas') return { input, output: { kind: 'done' }, ...times };
    return { input, output: { kind: 'compared', applied: shown === input.expected, actual: shown }, ...times };
  });
}

test('inferring the outcomes of unanswered operations never changes the linearizability verdict', async (t) => {
  const verdicts = { linearizable: 0, 'not linearizable': 0, 'given up': 0 };
  let settledOnes = 0;
  await fc.assert(
    fc.property(steps, (taken) => {
      const history = historyOf(taken);
      const verdict = checkLinearizable(registerModel, history);
      verdicts[verdict]++;
      const open = (operations: readonly RegisterOperation[]): number =>
        operations.filter(({ output }) => output === undefined).length;
      settledOnes += open(history) - open(settled(history));
      return checkRegister(history) === verdict;
    }),
    { numRuns: 25_000 },
  );
  t.log(verdicts, `${settledOnes} settled`);
  t.true(verdicts.linearizable > 2000 && verdicts['not linearizable'] > 2000 && settledOnes > 10_000);
});

test('the checker keeps an unanswered write if unanswered cas operations lead from it to a value read', (t) => {
  const unknown = (input: RegisterInput): RegisterOperation => ({
    input,
    output: undefined,
    begun: 0,
    answered: NEVER,
  });
  const history: RegisterOperation[] = [
    unknown({ kind: 'set', value: 'a' }),
    unknown({ kind: 'cas', expected: 'a', next: 'b' }),
    // A second operation writes c too, so reading c does not identify the writer.
    unknown({ kind: 'cas', expected: 'b', next: 'c' }),
    unknown({ kind: 'cas', expected: 'never', next: 'c' }),
    { input: { kind: 'get' }, output: { kind: 'value', value: 'c' }, begun: 1, answered: 2 },
  ];
  t.is(checkLinearizable(registerModel, history), 'linearizable');
  t.is(checkRegister(history), 'linearizable');
});

test('the linearizability checker reaches a verdict despite dozens of operations of unknown outcome', (t) => {
  const history: RegisterOperation[] = [];
  for (let index = 0; index < 120; index++) {
    const begun = index * 10;
    const isUnknown = index % 3 === 0;
    const output = isUnknown ? undefined : ({ kind: 'done' } as const);
    history.push({
      input: { kind: 'set', value: `v${index}` },
      output,
      begun,
      answered: isUnknown ? NEVER : begun + 15,
    });
    // Every second write of unknown outcome is read.
    const seen = index % 6 === 3 || !isUnknown ? index : index - 1;
    if (seen < 0) continue;
    history.push({
      input: { kind: 'get' },
      output: { kind: 'value', value: `v${seen}` },
      begun: begun + 16,
      answered: begun + 18,
    });
  }
  t.is(checkRegister(history), 'linearizable');
  const late = { input: { kind: 'get' }, output: { kind: 'value', value: 'v7' }, begun: 9000, answered: 9001 } as const;
  t.is(checkRegister([...history, late]), 'not linearizable');
});
