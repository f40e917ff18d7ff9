import test from 'ava';
import { exactSavedText, savedText } from '../../src/config/saved-text.js';

test('a saved file is read in the encoding that its byte order mark names, and else as UTF-8', (t) => {
  const text = 'zone = "Zürich"\r\n';
  const utf16 = () => Buffer.from(`\ufeff${text}`, 'utf16le');
  for (const bytes of [Buffer.from(text), Buffer.from(`\ufeff${text}`), utf16(), utf16().swap16()])
    t.deepEqual([savedText(bytes), exactSavedText(bytes)], [text, text]);
  t.is(exactSavedText(Buffer.from(text, 'latin1')), undefined);
});
