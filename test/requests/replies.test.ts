import { withoutOutcome } from '@memdb/protocol';
import test from 'ava';
import * as reads from '../../src/requests/read-errors.js';
import { withOutcome } from '../../src/requests/replies.js';
import * as serial from '../../src/requests/serial-errors.js';
import * as writes from '../../src/requests/write-errors.js';

test('an error that gets another outcome says nothing of its former one', (t) => {
  for (const error of Object.values({ ...reads, ...serial, ...writes })) {
    if (!('message' in error)) continue;
    if (error.outcome === 'unknown') t.notRegex(withOutcome(error, 'not-applied').message, /applied/);
    else t.notRegex(withOutcome(error, 'unknown').message, /no effect|not applied|nothing was|try again/);
  }
  t.is(withoutOutcome('No answer came within 5 ms. It had no effect.'), 'No answer came within 5 ms');
});
