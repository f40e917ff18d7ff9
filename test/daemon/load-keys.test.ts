import test from 'ava';
import { ConfigError } from '../../src/config/config-error.js';
import { loadKeys } from '../../src/daemon/load-keys.js';
import { CliError } from '../../src/terminal/cli-error.js';
import type { CliIo } from '../../src/terminal/cli-io.js';

const path = "/my data/it's keys.toml";

function advice(code: string): string {
  const readFile = () => {
    throw new CliError('file-unreadable', 1, `cannot read ${path}`, Object.assign(new Error(code), { code }));
  };
  try {
    loadKeys(path, { readFile } as Partial<CliIo> as CliIo);
  } catch (error) {
    if (error instanceof ConfigError) return error.message;
    throw error;
  }
  throw new Error('expected a ConfigError');
}

test('the advice in keys file errors never leads to overwriting the file or to nodes with different keys', (t) => {
  t.regex(advice('ENOENT'), /copy the file of another node.*done >> '\/my data\/it'\\''s keys\.toml'\)$/);
  t.regex(advice('EACCES'), /must belong to the user that runs the node: chown USER '/);
  t.regex(advice('ENOENT'), /mkdir -p '\/my data'; umask 077; for/);
  for (const code of ['EACCES', 'EISDIR', 'EIO']) t.notRegex(advice(code), /keygen|>/, code);
});
