import { execFile, spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { repository } from '../e2e/memdb-process.js';

const CLIENT: string = join(repository, 'clients/java');
/** Where Debian's package junit5 has it. The manifests of these jars name all others that they need. */
const JUNIT = ['junit-platform-console', 'junit-platform-reporting', 'junit-jupiter-api', 'junit-jupiter-engine'].map(
  (name) => `/usr/share/java/${name}.jar`,
);
/** Short runs finish sooner without the optimizing compiler, and leave more cores to other tests. */
export const SHORT_RUN: readonly string[] = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];

export interface Built {
  readonly jar: string;
  /** The jar, the compiled tests and JUnit. */
  readonly classPath: string;
}

/** Why the Java client cannot be tested here; undefined when it can. */
export function whatIsMissing(): string | undefined {
  const { stdout, error } = spawnSync('javac', ['-version'], { encoding: 'utf8' });
  if (error !== undefined) return 'there is no JDK (Debian: default-jdk-headless)';
  if (!(Number(/^javac (\d+)/.exec(stdout)?.[1]) >= 17)) return 'the JDK is older than version 17';
  return JUNIT.every((jar) => existsSync(jar)) ? undefined : 'there is no JUnit in /usr/share/java (Debian: junit5)';
}

/** Builds the jar as a user does, and compiles the tests against it. A warning of the compiler fails either. */
export async function build(directory: string): Promise<Built> {
  const jar = (await run(join(CLIENT, 'build.sh'), [directory])).trim();
  const classes = join(directory, 'tests');
  const classPath = [jar, classes, ...JUNIT].join(delimiter);
  const tests = join(CLIENT, 'src/test/java/memdb/client');
  const sources = readdirSync(tests).map((name) => join(tests, name));
  await compile(['-Xlint:all,-path', '-Werror', '-cp', classPath, '-d', classes, ...sources]);
  return { jar, classPath };
}

export async function compile(words: readonly string[]): Promise<void> {
  await run('javac', [...SHORT_RUN.map((option) => `-J${option}`), '-encoding', 'UTF-8', ...words]);
}

/** Runs the JUnit tests that `selection` names, and returns how many succeeded. Rejects unless all did. */
export async function junit(
  { classPath }: Built,
  selection: readonly string[],
  properties: Readonly<Record<string, string>> = {},
): Promise<number> {
  const defined = Object.entries({ 'jdk.net.hosts.file': 'src/test/hosts', ...properties }).map(
    ([name, value]) => `-D${name}=${value}`,
  );
  const launcher = ['org.junit.platform.console.ConsoleLauncher', '--disable-banner', '--disable-ansi-colors'];
  const options = ['--fail-if-no-tests', '--config=junit.jupiter.execution.timeout.default=90s', ...selection];
  const printed = await run('java', [...SHORT_RUN, ...defined, '-cp', classPath, ...launcher, ...options]);
  const count = (what: string): number => Number(new RegExp(`(\\d+) tests ${what}`).exec(printed)?.[1]);
  // A test that lacks a property skips itself, and a thread that dies fails no test.
  const isClean = count('successful') === count('found') && !printed.includes('Exception in thread');
  if (!isClean) throw new Error(printed);
  return count('successful');
}

/** What a program printed. Rejects with that when it fails. */
export function run(command: string, words: readonly string[], environment: NodeJS.ProcessEnv = {}): Promise<string> {
  const options = { cwd: CLIENT, env: { ...process.env, ...environment }, maxBuffer: 2 ** 26 };
  return new Promise((resolve, reject) => {
    execFile(command, words, options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout + stderr);
      else reject(new Error(`${command} ended with ${error.code ?? error.signal}:\n${stdout}${stderr}`));
    });
  });
}
