import test from 'ava';
import { Report } from '../../src/cli/context/report.js';
import { splitWords } from '../../src/cli/shell/split-words.js';
import type { CliIo } from '../../src/terminal/cli-io.js';

/** The output of a report: standard output, then standard error. */
function written(outputIsTerminal: boolean, json: boolean, write: (report: Report) => void): string {
  const chunks: Uint8Array[] = [];
  const errors: string[] = [];
  const io: Partial<CliIo> = {
    outputIsTerminal,
    writeOutput: (data) => void chunks.push(Buffer.from(data as string)),
    writeError: (text) => void errors.push(text),
  };
  write(new Report(io as CliIo, json));
  return Buffer.concat(chunks).toString() + errors.join('');
}

const stored = 'a\u001b[31mb\rc\u009bd\u202ee\u007ff\tg\r\nh';
const shown = 'a\\u001b[31mb\\u000dc\\u009bd\\u202ee\\u007ff\tg\r\nh';

test('control characters in stored text are escaped on a terminal, but not in a pipe', (t) => {
  for (const text of [stored, Buffer.from(stored)]) {
    t.is(
      written(true, false, (report) => report.result({}, text)),
      shown,
    );
    t.is(
      written(false, false, (report) => report.result({}, text)),
      stored,
    );
  }
});

test('a key with control characters is listed on exactly one terminal line', (t) => {
  const list = (isTerminal: boolean) =>
    written(isTerminal, false, (report) => {
      report.beginList('keys');
      report.listItem('', Buffer.from('a\nb\u001b\n'));
    });
  t.is(list(true), 'a\\u000ab\\u001b\n');
  t.is(list(false), 'a\nb\u001b\n');
});

test('escaping for a terminal does not change the meaning of JSON', (t) => {
  const text = written(true, true, (report) => report.result({ value: stored }, ''));
  t.notRegex(text.trimEnd(), /[\p{Cc}\p{Bidi_Control}]/u);
  t.deepEqual(JSON.parse(text), { value: stored });
});

test('notes and failures escape control characters', (t) => {
  const text = written(false, false, (report) => {
    report.note(stored);
    report.failure({ code: 'failed', message: stored, exitCode: 1 });
  });
  t.notRegex(text.replaceAll(/\r?\n|\t/g, ''), /[\p{Cc}\p{Bidi_Control}]/u);
});

test('a line is split into words as a POSIX shell would split it', (t) => {
  const lines: readonly (readonly [line: string, words: readonly string[]])[] = [
    ['set a "tab\\there"', ['set', 'a', 'tab\\there']],
    ['set a "C:\\new \\"x\\" \\\\ \\$5 \\`"', ['set', 'a', 'C:\\new "x" \\ $5 `']],
    [String.raw`set a '{"t":"O\u0027Neil \n"}'`, ['set', 'a', String.raw`{"t":"O\u0027Neil \n"}`]],
    [`set a "it's raining"`, ['set', 'a', "it's raining"]],
    ['set a b\\ c user:"Ada L" # more', ['set', 'a', 'b c', 'user:Ada L']],
    ['set a ""', ['set', 'a', '']],
  ];
  for (const [line, words] of lines) t.deepEqual(splitWords(line), words, line);
  t.throws(() => splitWords("set a it's"), { message: /not closed/ });
  t.throws(() => splitWords('set a {"b":1}'), { message: /JSON goes into single quotes/ });
});
