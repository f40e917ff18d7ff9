import test from 'ava';
import { keyText } from '../../src/cli/commands/report-text.js';
import { showValue } from '../../src/terminal/value-text.js';

test('a quoted key or value has no control character, also in a pipe, and is still its JSON', (t) => {
  const key = 'é\n\x1b[2J\x7f\x9b2J\u2028\u202e';
  for (const shown of [showValue(Buffer.from(key)), keyText({ key, database: 0 })]) {
    t.regex(shown, /^"é[ -~]+"$/);
    t.is(JSON.parse(shown), key);
  }
});
