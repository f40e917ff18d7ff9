import { byteText } from '@memdb/protocol';
import { RedisError } from '../commands/core/reply.js';

const [HASH, BANG, LF] = Buffer.from('#!\n');
/** Maximum length of a script's `#!lua` line; far more than a line with all of Redis's flags needs. */
const LINE_BYTES_MAX = 1024;

export interface ScriptParts {
  /** The Lua code without the `#!lua` line. That line's break is kept, so that line numbers in errors stay correct. */
  readonly code: Uint8Array;
  /** Whether the `#!lua` line allows writes; undefined for a script without that line. */
  readonly writes: boolean | undefined;
}

/** Reads a first line such as `#!lua flags=no-writes`. Other flags are ignored. */
export function splitShebang(source: Uint8Array): ScriptParts | RedisError {
  if (source[0] !== HASH || source[1] !== BANG) return { code: source, writes: undefined };
  const end = source.subarray(0, LINE_BYTES_MAX).indexOf(LF);
  if (end === -1) return new RedisError('ERR Invalid script shebang');
  const [engine, ...options] = byteText(source.subarray(0, end)).trimEnd().split(/\s+/);
  if (engine !== '#!lua') return new RedisError(`ERR Unexpected engine in script shebang: ${engine}`);
  const unknown = options.find((option) => !option.startsWith('flags='));
  if (unknown !== undefined) return new RedisError(`ERR Unknown lua shebang option: ${unknown}`);
  const flags = options.flatMap((option) => option.split(/[=,"']/));
  return { code: source.subarray(end), writes: !flags.includes('no-writes') };
}
