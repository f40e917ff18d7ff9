import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ExecutionContext } from 'ava';
import { repository } from './memdb-process.js';

/** The code in one language that a page of the manual shows, block by block. */
export function blocksOf(page: string, language: string): string[] {
  const text = readFileSync(join(repository, 'docs/reference', page), 'utf8');
  return [...text.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, 'gms'))].map(([, block = '']) => block);
}

/** Runs the shell commands of pages of the reference in one shell, and compares each output with the line's comment. */
export async function runPageCommands(
  t: ExecutionContext,
  pages: readonly string[],
  directory: string,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<void> {
  // A line with an unclosed quote continues on the next.
  const lines = pages
    .flatMap((page) => blocksOf(page, 'sh'))
    .flatMap((block) => block.match(/^(?:[^'\n]|'[^']*')+$/gm) ?? []);
  const commands = lines.map((line) => {
    const [command = '', expected] = line.split(/\s{2,}# /);
    return { command, expected };
  });
  t.true(commands.length > 5);
  const script = commands.map(({ command }, index) => `${command}\necho; echo "end of ${index}: $?"`).join('\n');
  const { stdout, stderr } = await promisify(execFile)('bash', ['-c', script], { cwd: directory, env: environment });
  let rest = stdout;
  for (const [index, { command, expected }] of commands.entries()) {
    const [printed = '', after] = rest.split(`end of ${index}: 0\n`, 2);
    t.not(after, undefined, `${command}\n${stdout}${stderr}`);
    if (expected === undefined) t.is(printed.trim(), '', command);
    else t.true(printed.includes(expected), `${command}\n${printed}`);
    rest = rest.slice(printed.length + `end of ${index}: 0\n`.length);
  }
}
