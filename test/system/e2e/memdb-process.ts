import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Child, type ChildSetup, type Ended } from '../../../bench/servers/child.js';
import { unexpectedErrorIn } from '../../harness/support/unexpected-errors.js';
import type { Teardown } from './teardown.js';

export const repository: string = join(import.meta.dirname, '../../../..');

export interface StartOptions extends ChildSetup {
  readonly directory: string;
  /** The built checkout whose program runs, if not this one. */
  readonly checkout?: string | undefined;
  /** A wrapper command that `exec`s the program and so keeps the process id, such as `ip netns exec NAME`. */
  readonly through?: readonly string[] | undefined;
}

// On a timeout AVA sends SIGTERM, and runs no teardowns. An exit kills the children.
process.once('SIGTERM', () => process.exit(143));

/** Starts a server that is not MemDB. It is killed when the test ends. */
export function startServer(t: Teardown, command: readonly string[], setup?: ChildSetup): Child {
  const server = new Child(command[0], command, setup);
  t.teardown(() => server.kill());
  return server;
}

/** A script of MemDB under test. It is killed when its test ends, which fails if it has logged an unexpected error. */
export class Program extends Child {
  constructor(t: Teardown, script: string, words: readonly string[], options: StartOptions) {
    super(`memdb ${words.join(' ')}`, [...(options.through ?? []), process.execPath, script, ...words], {
      ...options,
      environment: { ...withoutMemDb(process.env), ...options.environment },
    });
    t.teardown(async () => {
      await this.kill();
      const unexpected = unexpectedErrorIn(`${this.stdout}\n${this.stderr}`);
      if (unexpected !== undefined) throw new Error(`${this.name} has logged ${unexpected}`);
    });
  }
}

/** Starts `memdb` with `words`. */
export function startMemDb(t: Teardown, words: readonly string[], options: StartOptions): Program {
  return new Program(t, join(options.checkout ?? repository, 'bin/memdb.js'), words, options);
}

/** Commands that send requests to a cluster. */
const CLUSTER_COMMANDS =
  /^(backup|cas|contains|counter \w+|delete|explain|export|get|import|keys|kill|nodes|quorum-get|restore|ring|set|status)\b/;

/**
 * Runs `memdb` with `words` to completion. Adds a generous `--timeout` unless `words` have one, since other work on
 * the machine may delay any response.
 */
export async function runMemDb(t: Teardown, words: readonly string[], options: StartOptions): Promise<Ended> {
  const command = CLUSTER_COMMANDS.exec(words.join(' '))?.[0].split(' ') ?? [];
  const needsTimeout = command.length > 0 && !words.includes('--timeout');
  const timeoutFlags = needsTimeout ? ['--timeout', '60s'] : [];
  return await startMemDb(t, [...command, ...timeoutFlags, ...words.slice(command.length)], options).ended;
}

/** A directory that is removed when the test ends. */
export function temporaryDirectory(t: Teardown): string {
  const directory = mkdtempSync(join(tmpdir(), 'memdb-e2e-'));
  // A node whose supervisor was killed writes until it has noticed.
  t.teardown(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  return directory;
}

/** Whether a process with this number exists. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** Unsets the MEMDB_… variables, which refer to the developer's own cluster. */
export function withoutMemDb(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const kept = ([name, value]: [string, string | undefined]) => [name, name.startsWith('MEMDB_') ? undefined : value];
  return Object.fromEntries(Object.entries(environment).map(kept));
}
