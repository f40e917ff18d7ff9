import { gzipSync } from 'node:zlib';
import test from 'ava';
import type { EntryOrRejection } from '../../../src/migrate/entry.js';
import { readCsv } from '../../../src/migrate/files/csv.js';
import { entryToJson } from '../../../src/migrate/files/entry-json.js';
import { readJsonLines } from '../../../src/migrate/files/json-lines.js';
import { readFile } from '../../../src/migrate/files/read-file.js';
import { readText } from '../../../src/migrate/files/read-text.js';

const NOW_MS = Date.parse('2027-01-01T00:00:00Z');
const now = () => NOW_MS;

async function* pieces(bytes: Uint8Array, length: number) {
  for (let at = 0; at < bytes.length; at += length) yield bytes.subarray(at, at + length);
}

/** Reads a file in several chunkings. Returns each entry's key, value and TTL in seconds, or its refusal. */
async function read(
  t: import('ava').ExecutionContext,
  form: 'csv' | 'json' | 'any',
  content: string | Uint8Array,
  encoding?: string,
) {
  const bytes = typeof content === 'string' ? Buffer.from(content) : content;
  const results: string[][] = [];
  for (const length of [1, 7, 1 << 20]) {
    const text = readText(pieces(bytes, length), encoding, 'file');
    const rows: string[] = [];
    const readers = {
      csv: () => readCsv(text, now, 'file'),
      json: () => readJsonLines(text, { nowMs: now }),
      any: () => readFile(pieces(bytes, length), { path: 'file', encoding, nowMs: now }),
    };
    for await (const line of readers[form]()) rows.push(show(line));
    results.push(rows);
  }
  t.deepEqual(results[1], results[0]);
  t.deepEqual(results[2], results[0]);
  return results[0];
}

function show(line: EntryOrRejection): string {
  if ('reason' in line) return `${line.place}: ${line.reason.slice(0, 30)}`;
  if ('otherType' in line) return `${line.place}: ${line.otherType}`;
  const { entry } = line;
  if (entry.kind === 'library') return `library ${entry.code}`;
  if (entry.kind === 'counter') return `counter ${Buffer.from(entry.name)}=${entry.value}`;
  const expiry = entry.expiresAtMs === undefined ? '' : ` ${(entry.expiresAtMs - NOW_MS) / 1000}s`;
  if (entry.kind === 'space') return `space ${Buffer.from(entry.key)} of ${entry.entries.length}${expiry}`;
  if (entry.kind === 'collection')
    return `${entry.type} ${Buffer.from(entry.key)}=${entry.elements.join(' ')}${expiry}`;
  return `${Buffer.from(entry.key)}=${Buffer.from(entry.value)}${expiry}`;
}

test('CSV is read as spreadsheets save it', async (t) => {
  const expected = ['user:1=Ada', 'user:2=two\nlines, "quoted" 600s'];
  const plain = 'key,value,ttl\nuser:1,Ada,\nuser:2,"two\nlines, ""quoted""",10m\n';
  t.deepEqual(await read(t, 'csv', plain), expected);
  t.deepEqual(await read(t, 'csv', `\ufeff${plain}`), expected, 'with a byte order mark');
  const german =
    'sep=;\r\nMy customers;;\r\n\r\nKey;Value;TTL\r\nuser:1;Ada;\r\n;;\r\nuser:2;"two\nlines, ""quoted""";10m\r\n;;\r\n';
  t.deepEqual(await read(t, 'csv', german), expected, 'semicolons, titles, empty rows, CRLF');
  const tabs = Buffer.from(`\ufeff${plain.replaceAll(/,(?! )/g, '\t')}`, 'utf16le');
  t.deepEqual(await read(t, 'csv', tabs), expected, 'Unicode text of Excel');
  t.deepEqual(await read(t, 'csv', Buffer.from('key,value\na,\xe4\n', 'latin1'), 'windows-1252'), ['a=ä']);
});

test('CSV with mixed line ends and stray quotes is read as intended', async (t) => {
  t.deepEqual(await read(t, 'csv', 'key,value\na,1\r\nb,5" pipe\r\nc, "x"\n'), ['a=1', 'b=5" pipe', 'c= "x"']);
});

test('an invalid CSV row is refused with its line number, and the others are read', async (t) => {
  const rows = await read(
    t,
    'csv',
    'key,value,expiresAt\n,x,\na,1,01/02/2027\nb,2,,3\nc,3,2027-01-01T01:00:00+01:00\nd,,\n',
  );
  t.deepEqual(rows, [
    'line 2: it needs one of key, keyBase64',
    'line 3: expiresAt "01/02/2027" is no t',
    'line 4: it has more cells than the hea',
    'c=3 0s',
    'd=',
  ]);
});

test('a CSV file that would be misread is refused as a whole', async (t) => {
  await t.throwsAsync(read(t, 'csv', 'user:1,Ada\n'), { message: /^file has no header/ });
  await t.throwsAsync(read(t, 'csv', 'key,value,name\na,b,c\n'), { message: /a column "name"/ });
  await t.throwsAsync(read(t, 'csv', 'key,value,value\na,b,c\n'), { message: /two columns "value"/ });
  await t.throwsAsync(read(t, 'csv', Buffer.from('key,value\na,\xe4\n', 'latin1')), {
    message: /not UTF-8.*--encoding/,
  });
  await t.throwsAsync(read(t, 'csv', 'key,value\n', 'latin'), { message: /no encoding "latin"/ });
});

test('joined tables are read with their own headers', async (t) => {
  for (const header of ['key,value', '\ufeffkey,value', '\ufeff"Key","Value"'])
    t.deepEqual(await read(t, 'any', `\ufeffkey,value\r\na,1\r\n${header}\r\nb,2\r\n`), ['a=1', 'b=2']);
  t.deepEqual(await read(t, 'any', 'key,value\na,1\nvalue,ttl,key\n2,1m,b\n'), ['a=1', 'b=2 60s']);
  t.deepEqual(await read(t, 'any', 'space,key,value\nt,key,value\nspace,key,value\nt,b,2\n'), ['space t of 2']);
  t.deepEqual(await read(t, 'any', 'key,value\na,\nb,1\nPrices,\n,\nkey,value\n\ufeffc,2\nd,\n'), [
    'a=',
    'b=1',
    'line 4: it may be the title of the tab',
    'line 7: it begins with a byte order ma',
    'd=',
  ]);
  for (const header of ['key;value', 'key, value'])
    await t.throwsAsync(read(t, 'any', `key,value\na,1\n${header}\nb;1,5\n`), { message: /further table in line 3/ });
});

test('rows of data above the header are not skipped as a title', async (t) => {
  await t.throwsAsync(read(t, 'any', 'Prices,\napple,"1,5"\nkey,value\npear,2\n'), {
    message: /row of data in line 2/,
  });
  t.deepEqual(await read(t, 'any', '"Prices, May",\n# a,b\n"Open\nkey,value\npear,2\n'), ['pear=2']);
});

test('a row without a space is refused in a table of spaces, unless it says where it belongs', async (t) => {
  t.deepEqual(await read(t, 'any', 'space,key,value\nt,a,1\n,b,2\n ,c,3\n'), [
    'line 3: its space is empty. Name the s',
    'line 4: its space is empty. Name the s',
    'line 2: the space "t" is left out: lin',
  ]);
  t.deepEqual(await read(t, 'any', 'space,store,key,counter,value\nt,,a,,1\n,main,b,,2\n,,,c,3\n'), [
    'space t of 1',
    'b=2',
    'counter c=3',
  ]);
});

test('an unclosed quote does not silently swallow later rows', async (t) => {
  await t.throwsAsync(read(t, 'csv', 'key,value\nq1,"open\nq2,two\nq3,"three"\nq4,four\n'), {
    message: /the row in line 2 opens a quote/,
  });
  await t.throwsAsync(read(t, 'csv', 'title\r\nkey,value\r\na,"1\r\n2"\r\n\r\nb,"open\r\nc,3\r\n'), {
    message: /the row in line 6 opens a quote/,
  });
  t.deepEqual(await read(t, 'csv', 'key,value\na,"so" he said\n"b""ä",""\nc"",""""\n"d","5"" ""x"'), [
    'line 2: it has text behind a closing q',
    'b"ä=',
    'c""="',
    'd=5" "x',
  ]);
});

test('errors in a CSV row give the number of its first line, with any kind of line ending', async (t) => {
  for (const end of ['\n', '\r\n', '\r']) {
    const table = ['title', 'key,value', 'a,"1', '2"', '', ',"3', '4"', 'b,5', ''].join(end);
    t.deepEqual(await read(t, 'csv', table), [`a=1${end}2`, 'line 6: it needs one of key, keyBase64', 'b=5']);
  }
});

test('JSON Lines keeps the source text of values that are not strings', async (t) => {
  const lines = [
    '{"key":"a","value":{"id":12345678901234567890, "text":"}, \\"x\\""}}',
    '{"value":1.50,"key":"b"}',
    '{"key":"value","value": [1, {"value":2}] ,"ttl":"1h"}',
    '{"key":"c","value":true}',
    '{"counter":"hits","value":9007199254740993}',
  ];
  t.deepEqual(await read(t, 'json', lines.join('\r\n')), [
    'a={"id":12345678901234567890, "text":"}, \\"x\\""}',
    'b=1.50',
    'value=[1, {"value":2}] 3600s',
    'c=true',
    'counter hits=9007199254740993',
  ]);
});

test('an invalid JSON line is refused with the reason', async (t) => {
  const lines = [
    'nonsense',
    '',
    '[1]',
    '{"id":1,"value":"x"}',
    '{"key":"a"}',
    '{"key":"a","value":null}',
    '{"key":"a","value":"1","ttl":"10"}',
    '{"key":"\\udcff","value":"1"}',
    '{"counter":"a","value":"1","ttl":"10m"}',
    '{"key":"a","valueBase64":"QUJDR"}',
  ];
  t.deepEqual(await read(t, 'json', lines.join('\n')), [
    'line 1: it is not JSON: Unexpected tok',
    'line 3: it is not a JSON object such a',
    'line 4: there is no field "id": import',
    'line 5: it needs either value or value',
    'line 6: its value is null: leave the l',
    'line 7: ttl "10" is no time from 1ms u',
    'line 8: its key has half a character, ',
    'line 9: a counter takes expiresAt and ',
    'line 10: valueBase64 is not base64',
  ]);
});

test('export and import round-trip every byte', async (t) => {
  const entries = [
    { kind: 'key', key: Buffer.from('ä\n"'), value: Buffer.from(''), expiresAtMs: NOW_MS + 1234 },
    { kind: 'key', key: Buffer.from([0, 255]), value: Buffer.from([254, 10]), expiresAtMs: undefined },
    { kind: 'counter', name: Buffer.from('hits'), value: -(2n ** 63n) },
  ] as const;
  const text = entries.map((entry) => JSON.stringify(entryToJson(entry))).join('\n');
  const read: unknown[] = [];
  for await (const line of readJsonLines(readText(pieces(Buffer.from(text), 5), undefined, 'x'), { nowMs: now })) {
    read.push('entry' in line ? line.entry : line);
  }
  t.deepEqual(read, [...entries]);
});

test('if the CSV header has a space after each separator, such spaces are dropped in the rows too', async (t) => {
  const table = 'key, value, ttl\na, Ada, 1m\nb, " x, y"\nc,  two\nd,none\n';
  t.deepEqual(await read(t, 'csv', table), ['a=Ada 60s', 'b= x, y', 'c= two', 'd=none']);
});

test('CSV can hold an empty value in base64, and a quoted key of white space', async (t) => {
  t.deepEqual(await read(t, 'csv', 'key,valueBase64\na,\n"",""\n , \n" ",\n'), ['a=', ' =']);
});

test('a byte order mark overrides --encoding', async (t) => {
  const table = 'Prices\nkey,value\nä,5 €\n';
  t.deepEqual(await read(t, 'any', `\ufeff${table}`, 'windows-1252'), ['ä=5 €']);
  t.deepEqual(await read(t, 'any', Buffer.from(`\ufeff${table}`, 'utf16le').swap16(), 'utf-16'), ['ä=5 €']);
  t.deepEqual(await read(t, 'any', Buffer.from(table, 'utf16le'), 'utf-16le'), ['ä=5 €']);
  await t.throwsAsync(read(t, 'any', Buffer.from('key,value\na,1', 'utf16le')), { message: /--encoding utf-16le/ });
  t.deepEqual(await read(t, 'any', Buffer.from(table.replace('€', '\x80'), 'latin1'), 'windows-1252'), ['ä=5 €']);
  t.deepEqual(await read(t, 'any', '\ufeff{"key":"a","value":1}\n\ufeff{"key":"b","value":2}'), ['a=1', 'b=2']);
});

test('East Asian code pages are decoded as the Encoding Standard says, also under the names of Windows', async (t) => {
  for (const [labels, hex, text] of [
    [['euc-kr', 'windows-949', 'CP949'], '94eeb0a1', '뷁가'],
    [['big5', 'cp950'], '9df7a4a4', '咗中'],
    [['shift_jis', 'cp932'], '87401a', '①\x1a'],
    [['gbk', 'cp936'], 'd6d080', '中€'],
  ] as const) {
    const table = Buffer.concat([Buffer.from('key,value\na,'), Buffer.from(hex, 'hex')]);
    for (const label of labels) t.deepEqual(await read(t, 'any', table, label), [`a=${text}`], label);
  }
  await t.throwsAsync(read(t, 'any', Buffer.from('key,value\na,\x94', 'latin1'), 'euc-kr'), { message: /not EUC-KR/ });
});

test('import reads near and distant expiry times in common formats, and refuses an invalid date', async (t) => {
  const rows = [
    'a,1,2027-01-01 02:00:00+01,',
    'b,1,"Fri, 01 Jan 2027 00:01:00 GMT",',
    'c,1,1798761610,',
    'd,1,,1h30m',
    'e,1,,7300 days',
    'f,1,2027-02-30T00:00:00Z,',
    'g,1,2027-06-01,',
  ];
  t.deepEqual(await read(t, 'csv', `key,value,expiresAt,ttl\n${rows.join('\n')}`), [
    'a=1 3600s',
    'b=1 60s',
    'c=1 10s',
    'd=1 5400s',
    'e=1 630720000s',
    'line 7: expiresAt "2027-02-30T00:00:00',
    'line 8: expiresAt "2027-06-01" needs a',
  ]);
  t.deepEqual(await read(t, 'csv', 'key,value,ttlMs\na,1,1500\nb,1,1.5\nc,1,1s5\nd,1,0'), [
    'a=1 1.5s',
    'line 3: ttlMs "1.5" is no whole number',
    'line 4: ttlMs "1s5" is no whole number',
    'line 5: ttlMs "0" is no whole number f',
  ]);
});

test('an imported counter must be an unambiguous 64-bit integer', async (t) => {
  const values = ['+42.0', '-9223372036854775808', '9223372036854775808', '42.000', '42.5', '1.23E+15'];
  t.deepEqual(await read(t, 'csv', `counter,value\n${values.map((value) => `n,${value}`).join('\n')}`), [
    'counter n=42',
    'counter n=-9223372036854775808',
    ...[4, 5, 6, 7].map((line) => `line ${line}: the value of a counter is a wh`),
  ]);
});

test('a duplicate JSON member is not dropped silently', async (t) => {
  t.deepEqual(await read(t, 'json', '{"key":"a","value":1,"value":2}\n{"key":"a","Key":"b","value":1}'), [
    'line 1: it has "value" twice: keep one',
    'line 2: it has "Key" twice: keep one',
  ]);
});

test('import of a JSON list keeps numbers exactly as written, and detects the output of a failed export', async (t) => {
  const list = '[\n  {"key":"a",\n "value":12345678901234567890},\n  7\n]';
  const rows = ['a=12345678901234567890', 'entry 2: it is not a JSON object such a'];
  t.deepEqual(await read(t, 'any', list), rows);
  t.deepEqual(await read(t, 'any', `{"entries":${list},"count":2,"complete":false}`), [
    ...rows,
    'file: the export that wrote it faile',
  ]);
  await t.throwsAsync(read(t, 'any', list.slice(0, -1)), { message: /^file is neither a JSON list nor/ });
});

test('import recognizes and refuses compressed files and workbooks', async (t) => {
  await t.throwsAsync(read(t, 'any', gzipSync('key,value\na,1\n')), { message: /gzip -dc file \| memdb import -$/ });
  await t.throwsAsync(read(t, 'any', Buffer.from('PK\x03\x04\xff', 'latin1')), { message: /^file is a workbook/ });
});

test('a collection is read from JSON, and a malformed one is refused', async (t) => {
  const lines = [
    '"type":"zset","elements":[["a",1.5],["b","-inf"]],"ttl":"1m"',
    '"type":"hash","elementsBase64":[["YQ==",""]]',
    '"type":"database","elements":["a"]',
    '"type":"list","elements":[]',
    '"type":"list","elements":["a",1]',
    '"type":"zset","elements":[["a","nan"]]',
    '"type":"hash","elements":[["a"]]',
    '"type":"set","elements":["a"],"part":0',
    '"type":"set","value":"a"',
  ];
  t.deepEqual(await read(t, 'json', lines.map((line) => `{"key":"k",${line}}`).join('\n')), [
    'zset k=a,1.5 b,-inf 60s',
    'hash k=a,',
    'line 3: a collection needs a type: has',
    'line 4: its elements must be a list of',
    'line 5: its element 2 is not a string',
    'line 6: its element 1 is not a string ',
    'line 7: its element 1 is not a pair of',
    'line 8: part is a whole number from 1 ',
    'line 9: type, elements, part and more ',
  ]);
});

test('CSV with the columns of a collection is refused, with the format that holds one', async (t) => {
  for (const header of ['key,type,elements', 'key,type,value']) {
    await t.throwsAsync(read(t, 'csv', `${header}\nk,set,a\n`), { message: /CSV cannot hold hashes.*JSON Lines/ });
  }
});

test('JSON is recognized below comments and titles, and CSV below a title in brackets', async (t) => {
  const line = '{"key":"a","value":"1"}';
  for (const comment of ['# users', '// key,value', '\n  # one\r\n# two, {"key":1}', `#${'-'.repeat(2000)}`]) {
    t.deepEqual(await read(t, 'any', `${comment}\n${line}\n${comment}\n`), ['a=1'], comment);
    t.deepEqual(await read(t, 'any', `${comment}\n[${line}]`), ['a=1'], comment);
  }
  t.deepEqual(await read(t, 'any', '# nothing yet\n'), []);
  t.like(await read(t, 'any', `My users\n${line}`), { 1: 'a=1', length: 2 });
  t.regex((await read(t, 'any', `My users\n${line}`))[0], /^line 1: it is not JSON/);
  t.deepEqual(await read(t, 'any', '[Users]\nkey,value\n#a,"\n{""b"":1}"\n'), ['#a=\n{"b":1}']);
});
