import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ExecutionContext } from 'ava';
import { repository } from './memdb-process.js';

/** The code in one language that a page of the manual shows, block by block. */
export function blocksOf(page: string, language: string): string[] {
  const text = readFileSync(join(repository, 'docs', page), 'utf8');
  return [...text.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, 'gms'))].map(([, block = '']) => block);
}

/** Types what a page says to type, all in one shell, and holds what each line prints against its comment. */
export async function typePage(
  t: ExecutionContext,
  page: string,
  directory: string,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<void> {
  // A line that opens more quotes than it closes goes on in the next one.
  const lines = blocksOf(page, 'sh').flatMap((block) => block.match(/^(?:[^'\n]|'[^']*')+$/gm) ?? []);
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
