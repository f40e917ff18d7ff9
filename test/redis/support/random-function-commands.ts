import { byteText } from '@memdb/protocol';
import * as fc from 'fast-check';
import { writeLibrariesPayload } from '../../../src/rdb/payload.js';
import type { Words } from './raw-redis.js';

const among = (...words: string[]): fc.Arbitrary<string> => fc.constantFrom(...words);
const optional = (...words: string[]): fc.Arbitrary<string[]> => fc.array(among(...words), { maxLength: 1 });
const line = (...parts: (string | fc.Arbitrary<string | string[]>)[]): fc.Arbitrary<Words> =>
  fc.tuple(...parts.map((part) => (typeof part === 'string' ? fc.constant(part) : part))).map((words) => words.flat());

const libraryName = among('one', 'two');
const functionName = among('f', 'F', 'g');
/** It has one function, since Valkey lists them in any order. */
const library = fc
  .tuple(
    libraryName,
    functionName,
    among('{keys, given}', "keys[1] and server.pcall('incr', keys[1])", "keys[1] and redis.call('get', keys[1])"),
    among('', "flags = {'no-writes'}", "description = 'd', flags = {'no-cluster', 'allow-oom', 'no-writes'}"),
  )
  .map(
    ([name, called, result, more]) => `#!lua name=${name}
      redis.register_function{function_name = '${called}', callback = function(keys, given) return ${result} end, ${more}}`,
  );
const badLibrary = fc.oneof(
  among('', '#!lua', '#!lua\n', '#!js name=a\n', '#!lua name=a-b\n', '#!lua name=a name=b\n', '#!lua flags=\n'),
  among(
    '',
    'x x',
    'x = 1',
    'type(1)',
    "redis.call('ping')",
    'redis.register_function(1)',
    'redis.register_function{}',
  ).map((body) => `#!lua name=bad\n${body}`),
);
const payload = fc.array(library, { maxLength: 1 }).map((codes) => byteText(writeLibrariesPayload(codes)));
const call = line(among('fcall', 'fcall', 'fcall_ro'), functionName, among('0', '1', '1'), 'key', optional('a'));

const step: fc.Arbitrary<Words[]> = fc.oneof(
  ...[
    call,
    call,
    line('function', 'load', optional('replace'), library),
    line('function', 'load', optional('replace', 'other'), fc.oneof(library, badLibrary)),
    line('function', 'delete', libraryName),
    line('function', 'list', 'libraryname', among('one', 'T*'), optional('withcode', 'other')),
    line('function', 'restore', payload, optional('append', 'replace', 'flush', 'other')),
    line('function', among('stats', 'stats', 'kill', 'flush')),
  ].map((one) => fc.tuple(one)),
  fc.tuple(line('multi'), call, call, line('function', 'load', 'replace', library), line('exec')),
);

export const functionConversations: fc.Arbitrary<Words[]> = fc
  .array(step, { maxLength: 50, size: 'max' })
  .map((steps) => [['function', 'flush'], ...steps.flat()]);
