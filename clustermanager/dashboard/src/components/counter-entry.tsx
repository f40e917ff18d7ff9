import { useEffect, useState } from 'preact/hooks';
import { call, messageOf } from '../api.js';
import type { CounterDocument } from '../documents.js';
import { Problem } from './problem.js';

export interface CounterEntryProps {
  readonly name: string;
  /** The counter is read again whenever this number changes. */
  readonly asked: number;
}

/** Shows a counter, with buttons to add and subtract. Counters have a namespace apart from keys. */
export function CounterEntry({ name, asked }: CounterEntryProps) {
  const [amount, setAmount] = useState('1');
  const [found, setFound] = useState<CounterDocument>();
  const [problem, setProblem] = useState('');

  const path = `/counters/${encodeURIComponent(name)}`;
  const run = async (act: () => Promise<unknown>): Promise<void> => {
    try {
      setProblem('');
      await act();
      setFound(await call<CounterDocument>('GET', path));
    } catch (error) {
      setProblem(messageOf(error));
    }
  };
  useEffect(() => void run(async () => {}), [asked]);
  const add = (signed: string): Promise<void> => run(() => call('POST', `${path}/add`, { amount: signed }));
  const isSound = /^\d{1,19}$/.test(amount);
  return (
    <>
      <Problem text={problem} />
      {found === undefined ? null : (
        <>
          <output class="tile-value">{found.value}</output>
          <div class="actions">
            <label class="hidden" for="amount">
              Amount
            </label>
            <input
              id="amount"
              inputMode="numeric"
              value={amount}
              onInput={(event) => setAmount(event.currentTarget.value)}
            />
            <button type="button" disabled={!isSound} onClick={() => add(`-${amount}`)}>
              Subtract
            </button>
            <button type="button" disabled={!isSound} onClick={() => add(amount)}>
              Add
            </button>
          </div>
        </>
      )}
    </>
  );
}
