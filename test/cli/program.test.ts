import type { Client, QuorumGetResult } from '@memdb/client';
import { MemDbError } from '@memdb/client';
import { newNodeUuid, parseUrl } from '@memdb/protocol';
import test from 'ava';
import { Command } from 'commander';
import { commandsFor } from '../../src/cli/command-table.js';
import type { CliContext } from '../../src/cli/context/cli-context.js';
import { runCli } from '../../src/cli/program.js';
import { parseKeys } from '../../src/config/key-ring.js';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import { CliError } from '../../src/terminal/cli-error.js';
import type { CliIo } from '../../src/terminal/cli-io.js';
import { withoutOrigin } from '../harness/support/export-text.js';
import { SETTLED } from '../harness/support/settled.js';
import { testUuid } from '../harness/support/test-keys.js';

const url = `memdb://app:${'A'.repeat(43)}@127.0.0.1:10000`;

/** A client with stubbed operations. Calling any other operation fails the test. */
type FakeClient = Partial<
  Record<
    | 'admin'
    | 'topology'
    | 'getVersion'
    | 'set'
    | 'setMany'
    | 'delete'
    | 'contains'
    | 'quorumGet'
    | 'keysBytes'
    | 'keysPage'
    | 'countersBytes'
    | 'counter'
    | 'change'
    | 'compareAndSet',
    unknown
  >
>;

interface Run {
  readonly code: number;
  readonly output: Uint8Array;
  readonly text: string;
  readonly errors: string;
  readonly connectedTo: string | undefined;
  readonly closed: boolean;
}

interface RunOptions {
  readonly client?: FakeClient;
  readonly connectError?: Error;
  /** The role of the key in the URL; connections with another role are refused. */
  readonly keyRole?: 'client' | 'admin' | 'node';
  readonly input?: Uint8Array;
  readonly onConnect?: (options?: object) => void;
  readonly nowMs?: () => number;
  /** The lines of standard input. */
  readonly lines?: readonly string[];
  readonly files?: Readonly<Record<string, Uint8Array>>;
  /** A file that this user may not read. */
  readonly forbidden?: string;
  readonly terminal?: boolean;
  /** The user's answer to a prompt. Without it, the input is not a terminal. */
  readonly answer?: string;
  readonly environment?: Readonly<Record<string, string>>;
}

async function run(words: readonly string[], options: RunOptions = {}): Promise<Run> {
  const output: Uint8Array[] = [];
  let errors = '';
  let connectedTo: string | undefined;
  let closed = false;
  const io: CliIo = {
    environment: options.environment ?? { MEMDB_URL: url },
    outputIsTerminal: options.terminal === true,
    inputIsTerminal: options.answer !== undefined,
    readLine: async () => options.answer ?? '',
    readLines: async function* () {
      yield* options.lines ?? [];
    },
    writeOutput: (data) => void output.push(typeof data === 'string' ? Buffer.from(data) : data),
    nowMs: options.nowMs ?? (() => 1_800_000_000_000),
    pause: async () => {},
    canResolve: async () => true,
    isDirectory: () => false,
    isFile: () => false,
    openDirectory: () => {
      throw new Error('no directory');
    },
    outputDrained: async () => {},
    writeError: (text) => {
      errors += text;
    },
    readInput: async () => options.input ?? new Uint8Array(),
    readChunks: async function* (path) {
      yield (path === '-' ? options.input : options.files?.[path]) ?? new Uint8Array();
    },
    readFile: (path) => options.files?.[path] ?? new Uint8Array(),
    readFileIfExists: (path) => {
      if (path !== options.forbidden) return options.files?.[path];
      const cause = Object.assign(new Error('EACCES'), { code: 'EACCES' });
      throw new CliError('file-unreadable', 1, `cannot read ${path}: permission denied`, cause);
    },
  };
  const close = async (): Promise<void> => {
    closed = true;
  };
  const code = await runCli({
    arguments: words,
    version: '1.2.3',
    io,
    commandsFor,
    connect: async (target, given) => {
      connectedTo = String(target);
      options.onConnect?.(given);
      const role = given?.role ?? 'client';
      if (options.keyRole !== undefined && options.keyRole !== role) {
        throw new MemDbError('authentication-failed', `no key of role ${role}`);
      }
      if (options.connectError !== undefined) throw options.connectError;
      return { close, admin: { status: async () => ({}) }, ...options.client } as unknown as Client;
    },
  });
  const bytes = Buffer.concat(output);
  return { code, output: bytes, text: bytes.toString(), errors, connectedTo, closed };
}

const binary = Uint8Array.of(0, 255, 10, 128, 0);

test('get writes raw bytes to a pipe and adds a newline on a terminal', async (t) => {
  const client: FakeClient = { getVersion: async () => ({ bytes: binary }) };
  const piped = await run(['get', 'k'], { client });
  t.is(piped.code, 0);
  t.deepEqual(Uint8Array.from(piped.output), binary);
  t.true(piped.closed);
  const seen = await run(['get', 'k'], { client, terminal: true });
  t.is(seen.text, '\\u0000\ufffd\n\ufffd\\u0000\n');
});

test('get of an absent key exits with 3 and writes nothing to a pipe', async (t) => {
  const result = await run(['get', 'k'], { client: { getVersion: async () => ({ bytes: undefined }) } });
  t.is(result.code, 3);
  t.is(result.text, '');
  t.regex(result.errors, /no value for "k"/);
});

test('get --json prints UTF-8 values as text and other values as base64', async (t) => {
  const text = await run(['get', 'k', '--json'], {
    client: { getVersion: async () => ({ bytes: Buffer.from('Adä') }) },
  });
  t.deepEqual(JSON.parse(text.text), { key: 'k', found: true, bytes: 4, value: 'Adä', expiresAt: null });
  const bytes = await run(['get', 'k', '--json'], { client: { getVersion: async () => ({ bytes: binary }) } });
  t.deepEqual(JSON.parse(bytes.text), { key: 'k', found: true, bytes: 5, valueBase64: 'AP8KgAA=', expiresAt: null });
  const absent = await run(['--json', 'get', 'k'], { client: { getVersion: async () => ({ bytes: undefined }) } });
  t.deepEqual(JSON.parse(absent.text), { key: 'k', found: false });
  t.is(absent.code, 3);
});

test('get reports the expiry in JSON, and as a note on a terminal', async (t) => {
  const expiresAt = new Date('2026-12-24T18:00:00Z');
  const client: FakeClient = { getVersion: async () => ({ bytes: Buffer.from('Ada'), expiresAt }) };
  t.is(JSON.parse((await run(['get', 'k', '--json'], { client })).text).expiresAt, '2026-12-24T18:00:00.000Z');
  const seen = await run(['get', 'k'], { client, terminal: true });
  t.is(seen.text, 'Ada\n');
  t.regex(seen.errors, /expires at 2026-12-24T18:00:00/);
  t.is((await run(['get', 'k'], { client })).errors, '');
});

test('set takes the value as argument, from standard input and from a file, byte for byte', async (t) => {
  const stored: unknown[] = [];
  const client: FakeClient = { set: async (_key: string, value: unknown) => void stored.push(value) };
  t.is((await run(['set', 'k', 'Ada'], { client })).code, 0);
  t.is((await run(['set', 'k', '-'], { client, input: binary })).code, 0);
  t.is((await run(['set', 'k', '--file', 'f'], { client, files: { f: binary } })).code, 0);
  t.is((await run(['set', 'k', ''], { client })).code, 0);
  t.is((await run(['set', 'k', '--', '--json'], { client })).text, 'stored\n');
  t.deepEqual(stored, ['Ada', binary, binary, '', '--json']);
});

test('set --ttl requires a duration with a unit', async (t) => {
  const ttls: unknown[] = [];
  const client: FakeClient = { set: async (_key: string, _value: unknown, options: object) => void ttls.push(options) };
  for (const ttl of ['500ms', '10s', '2h', '3650d'])
    t.is((await run(['set', 'k', 'v', '--ttl', ttl], { client })).code, 0);
  t.deepEqual(ttls, [{ ttlMs: 500 }, { ttlMs: 10_000 }, { ttlMs: 7_200_000 }, { ttlMs: 315_360_000_000 }]);
  const json = await run(['set', 'k', 'v', '--ttl', '10s', '--json'], { client });
  t.deepEqual(JSON.parse(json.text), { key: 'k', stored: true, bytes: 1, ttlMs: 10_000 });
  for (const ttl of ['10', '0s', 'soon', '-1s']) {
    const refused = await run(['set', 'k', 'v', `--ttl=${ttl}`], { client });
    t.is(refused.code, 2, ttl);
    t.regex(refused.errors, /from 1ms up with its unit/);
  }
  t.is((await run(['set', 'k', 'v', '--ttl', '3651d'], { client })).code, 0);
  t.deepEqual(ttls.at(-1), { expiresAt: new Date(1_800_000_000_000 + 3651 * 86_400_000) });
});

test('set without a value, or with two, is a usage error', async (t) => {
  t.is((await run(['set', 'k'])).code, 2);
  t.is((await run(['set', 'k', 'v', '--file', 'f'])).code, 2);
});

test('--consistency and --timeout reach the client, and invalid values are usage errors', async (t) => {
  let seen: unknown;
  const client: FakeClient = {
    set: async (_key: string, _value: string, options: unknown) => {
      seen = options;
    },
  };
  t.is((await run(['set', 'k', 'v', '--consistency', 'all', '--timeout', '500ms'], { client })).code, 0);
  t.deepEqual(seen, { consistency: 'all', timeoutMs: 500 });
  t.is((await run(['set', 'k', 'v', '--timeout', '1500'], { client })).code, 0);
  t.deepEqual(seen, { timeoutMs: 1500 });
  t.is((await run(['set', 'k', 'v', '--consistency', 'most'], { client })).code, 2);
  t.is((await run(['set', 'k', 'v', '--timeout', 'soon'], { client })).code, 2);
});

test('memdb contains prints true or false, and sets its exit code to match', async (t) => {
  const yes = await run(['contains', 'k'], { client: { contains: async () => true } });
  t.deepEqual([yes.code, yes.text], [0, 'true\n']);
  const no = await run(['contains', 'k'], { client: { contains: async () => false } });
  t.deepEqual([no.code, no.text], [3, 'false\n']);
});

test('cas exits with 0 if applied, 3 if the comparison failed, and 5 if the outcome is unknown', async (t) => {
  const stamp = { counter: 9, node: 1 };
  const asked: unknown[] = [];
  const answers = (result: object): FakeClient => ({
    compareAndSet: async (...call: unknown[]) => {
      asked.push(call.slice(0, 2));
      return result;
    },
  });
  const yes = await run(['cas', 'k', 'a', 'b'], { client: answers({ applied: true, actual: undefined, stamp }) });
  t.deepEqual([yes.code, yes.text], [0, 'applied\n']);
  const no = await run(['cas', 'k', 'b', '--absent'], { client: answers({ applied: false, actual: 'x', stamp }) });
  t.deepEqual([no.code, no.text], [3, 'not applied: it holds "x"\n']);
  t.deepEqual(asked, [
    ['k', { expected: 'a', next: 'b' }],
    ['k', { expected: undefined, next: 'b' }],
  ]);
  const error = new MemDbError('timeout', 'late', { outcome: 'unknown', operationId: 'AAAA' });
  const failing = { compareAndSet: async () => Promise.reject(error) };
  const lost = await run(['cas', 'k', 'a', 'b', '--json'], { client: failing });
  t.is(lost.code, 5);
  t.regex(lost.text + lost.errors, /"operationId": ?"AAAA"/);
  t.is((await run(['cas', 'k', 'a'], { client: failing })).code, 2);
});

test('quorum-get shows what each replica answered', async (t) => {
  const stamp = { counter: 9, node: 1 };
  const newest = { value: 'new', bytes: Buffer.from('new'), stamp };
  const result: QuorumGetResult = {
    ...newest,
    mostUpToDate: newest,
    agreed: false,
    responses: [
      { node: 1, ...newest, error: undefined },
      { node: 2, value: 'old', bytes: Buffer.from('old'), stamp: { counter: 4, node: 2 }, error: undefined },
      { node: 3, value: undefined, bytes: undefined, stamp: undefined, error: new MemDbError('timeout', 'too slow') },
    ],
  };
  let replies: unknown;
  const client: FakeClient = {
    quorumGet: async (_key: string, options: { replies: unknown }) => {
      replies = options.replies;
      return result;
    },
  };
  const table = await run(['quorum-get', 'k', '--replies', 'all'], { client });
  t.is(table.code, 0);
  t.is(replies, 'all');
  t.regex(table.text, /^value {3}"new"$/m);
  t.regex(table.text, /^node 1 {2}the same$/m);
  t.regex(table.text, /^node 2 {2}older: "old" at 4 by node 2$/m);
  t.regex(table.text, /^node 3 {2}timeout: too slow$/m);
  const json = JSON.parse((await run(['quorum-get', 'k', '--json'], { client })).text);
  t.is(json.agreed, false);
  t.deepEqual(json.responses[1], { node: 2, value: 'old', found: true, stamp: { counter: 4, node: 2 } });
  t.is(json.responses[2].error.code, 'timeout');
  t.is((await run(['quorum-get', 'k', '--replies', '0'], { client })).code, 2);
});

test('a write that may have been applied exits with 5, a read without an answer with 4', async (t) => {
  const timeout = async (): Promise<never> => {
    throw new MemDbError('timeout', 'no answer within 2000 ms', { outcome: 'unknown', node: 2 });
  };
  const write = await run(['set', 'k', 'v'], { client: { set: timeout } });
  t.is(write.code, 5);
  t.regex(write.errors, /outcome is unknown/);
  t.true(write.closed);
  const read = await run(['get', 'k'], { client: { getVersion: timeout } });
  t.is(read.code, 4);
  const json = JSON.parse((await run(['delete', 'k', '--json'], { client: { delete: timeout } })).text);
  t.is(json.error.outcome, 'unknown');
  t.is(json.error.node, 2);
  t.is(json.error.exitCode, 5);
});

test('an unreachable cluster exits with 4 and a wrong key with 1, each with advice', async (t) => {
  const nobody = await run(['get', 'k'], { connectError: new MemDbError('unavailable', 'no node answered') });
  t.is(nobody.code, 4);
  t.regex(nobody.errors, /no node answered\n.*check the hosts and ports/);
  const alone = new MemDbError('not-founded', 'too few other nodes of its cluster are running');
  const waits = await run(['get', 'k'], { connectError: new MemDbError('unavailable', 'no', { cause: alone }) });
  t.regex(waits.errors, /start the other nodes; .* memdb salvage/);
  const cause = Object.assign(new Error('getaddrinfo EAI_AGAIN db1'), { syscall: 'getaddrinfo' });
  const unresolved = await run(['status'], { connectError: new MemDbError('unavailable', 'no', { cause }) });
  t.regex(unresolved.errors, /does not resolve on this machine, so the cluster may be well/);
  const wrongKey = await run(['get', 'k'], { connectError: new MemDbError('authentication-failed', 'refused') });
  t.is(wrongKey.code, 1);
  t.regex(wrongKey.errors, /check key id and secret/);
});

test('an admin command run with a client key says that it needs the admin key', async (t) => {
  const result = await run(['kill', '3', '--yes'], { keyRole: 'client' });
  t.is(result.code, 1);
  t.regex(result.errors, /needs a key of role admin/);
});

test('a command without its subcommand asks for one', async (t) => {
  for (const word of ['counter', 'change', 'log']) {
    const result = await run([word]);
    t.is(result.code, 2);
    t.regex(result.errors, /\nmemdb: name one of these commands\n$/);
  }
});

test('a refused write exits with 1 and prints the error message', async (t) => {
  const tooLarge = async (): Promise<never> => {
    throw new MemDbError('value-too-large', 'the value has 9 bytes; limits.max_value is 8');
  };
  const result = await run(['set', 'k', 'v'], { client: { set: tooLarge } });
  t.is(result.code, 1);
  t.is(result.errors, 'memdb: the value has 9 bytes; limits.max_value is 8\n');
});

test('the CLI finds its cluster in --url, else in MEMDB_URL, else as the dev cluster of this directory', async (t) => {
  const client: FakeClient = { contains: async () => true };
  const other = url.replace('app', 'other');
  const third = url.replace('app', 'third');
  const cluster = { clientUrl: third, adminUrl: third, manager: null, nodes: [] };
  const files = { '.memdb/cluster.json': Buffer.from(JSON.stringify(cluster)) };
  t.is((await run(['contains', 'k', '--url', other], { client, files })).connectedTo, other);
  t.is((await run(['contains', 'k'], { client, files })).connectedTo, url);
  t.is((await run(['contains', 'k'], { client, files, environment: {} })).connectedTo, third);
  const none = await run(['contains', 'k'], { client, environment: {} });
  t.is(none.code, 2);
  t.regex(none.errors, /MEMDB_URL.*memdb dev/);
});

function keysFile(...keys: (readonly [id: string, role: string])[]): Uint8Array {
  const tables = keys.map(([id, role]) => `[[key]]\nid = "${id}"\nrole = "${role}"\nsecret = "${'A'.repeat(43)}"\n`);
  return Buffer.from(tables.join(''));
}

test('on an installed node, commands find their cluster in /etc/memdb, and say what to do if they cannot', async (t) => {
  const client: FakeClient = { contains: async () => true };
  const [config, keys] = ['/etc/memdb/memdb.toml', '/etc/memdb/keys.toml'];
  const node = '[node]\nlisten = "*:7"\nadvertise = "db1:7"\n[cluster]\nseeds = ["db1:7", "db2:7"]\n';
  const files = { [config]: Buffer.from(node), [keys]: keysFile(['app', 'client'], ['ops', 'admin']) };
  const on = (options: RunOptions) => run(['contains', 'k'], { client, files, environment: {}, ...options });
  const found = async (options: RunOptions) => {
    const { keyId, seeds, caFile } = parseUrl((await on(options)).connectedTo ?? '');
    return [keyId, seeds.map(({ host }) => host).join(), caFile];
  };
  t.deepEqual(await found({ keyRole: 'admin' }), ['ops', '127.0.0.1,db1,db2', undefined]);
  const tls = { MEMDB_TLS_CERT: 'c', MEMDB_TLS_KEY: 'k', MEMDB_TLS_CA: '/my ca.pem' };
  t.deepEqual(await found({ environment: tls }), ['ops', 'db1,db2', '/my ca.pem']);
  const pod = { files: { '/k': keysFile(['app', 'client']) }, environment: { MEMDB_AUTH_KEYS_FILE: '/k' } };
  t.is((await on({ ...pod, keyRole: 'client' })).code, 0);
  t.is((await on({ environment: { MEMDB_URL: url }, forbidden: config })).connectedTo, url);

  for (const forbidden of [config, keys]) {
    const { code, errors } = await on({ forbidden });
    t.is(code, 1);
    t.regex(
      errors,
      new RegExp(`cannot read ${forbidden}: permission denied; run this with sudo .* --url or MEMDB_URL`),
    );
  }
  t.regex(
    (await on({ files: { [config]: files[config] } })).errors,
    /no \/etc\/memdb\/keys.toml .* copy the keys file/,
  );
  t.regex((await on({ files: { [keys]: keysFile(['peers', 'node']) } })).errors, /no key of role admin or client/);
  const down = await on({ connectError: new MemDbError('unavailable', 'no node answered') });
  t.regex(down.errors, /systemctl status memdb/);
  t.notRegex(down.errors, /npm|npx/);
});

test('memdb status applies --timeout to all of its requests', async (t) => {
  const timeouts: unknown[] = [];
  const nodes = [{ number: 1, uuid: testUuid(1), address: 'h:1', standing: 'member' }];
  const topology = async () => ({ ...SETTLED, nodes, partitions: 0, clusterId: new Uint8Array(16) });
  const status = async (_node: number, options: object) => timeouts.push(options) && {};
  const onConnect = (options?: object): void => void timeouts.push(options);
  await run(['status', '--timeout', '9s'], { client: { admin: { topology, status } }, onConnect });
  t.deepEqual(timeouts, [{ connectTimeoutMs: 9000, timeoutMs: 9000 }, { timeoutMs: 9000 }]);
});

test('non-admin commands accept a key of either role, so one URL works for all commands', async (t) => {
  const topology = async (): Promise<object> => ({ epoch: 7, nodes: [], owners: [], partitions: 0, settings: [] });
  const client: FakeClient = { admin: { topology }, contains: async () => true };
  for (const keyRole of ['client', 'admin'] as const) {
    const shown = await run(['nodes', '--json'], { client, keyRole });
    t.is(shown.code, 0, shown.errors);
    t.is(JSON.parse(shown.text).epoch, 7);
    t.is((await run(['contains', 'k'], { client, keyRole })).code, 0);
  }
  let dials = 0;
  const named = { MEMDB_URL: url.replace('//app:', '//admin-0a1b:') };
  const onConnect = (): void => void dials++;
  t.is((await run(['contains', 'k'], { client, keyRole: 'admin', environment: named, onConnect })).code, 0);
  t.is(dials, 1, 'the id says which role it is');
  const neither = await run(['nodes'], { client, keyRole: 'node' });
  t.regex(neither.errors, /no key of role client/);
  t.not((await run(['kill', '1', '--yes'], { client, keyRole: 'client' })).code, 0);
});

test('an invalid URL is a usage error that does not print the secret', async (t) => {
  for (const bad of [
    'http://x',
    `memdb://app:${'B'.repeat(42)}@h:1`,
    `memdb://app:${'B'.repeat(43)}@h:99999`,
    'memdb://h:1',
  ]) {
    const result = await run(['get', 'k', '--url', bad]);
    t.is(result.code, 2, bad);
    t.false(result.errors.includes('BBBB'));
    t.is(result.connectedTo, undefined);
  }
});

test('with --json every failure is one JSON document on standard output and nothing else', async (t) => {
  for (const words of [
    ['--json'],
    ['nonsense', '--json'],
    ['get', '--json'],
    ['get', 'a', 'b', '--json'],
    ['get', 'k', '--bogus', '--json'],
    ['set', 'k', '--json'],
    ['keygen', '--json'],
    ['keygen', '--encryption', '--role', 'node', '--json'],
    ['keygen', '--role', 'king', '--json'],
    ['keygen', '--role', 'node', '--id', 'a b', '--json'],
    ['dev', 'bogus', '--json'],
    ['dev', '--nodes', '0', '--json'],
    ['server', '--set', 'x', '--json'],
  ]) {
    const result = await run(words);
    const document = JSON.parse(result.text);
    t.is(document.error.code, 'usage', words.join(' '));
    t.is(result.code, 2);
  }
});

test('a value that begins with a dash is refused with advice on how to pass it', async (t) => {
  const refused = JSON.parse((await run(['set', 'k', '-x', '--json'])).text).error;
  t.regex(refused.hint, / -- -x$/);
  t.is(JSON.parse((await run(['set', 'k', 'v', '--wrong', '--json'])).text).error.hint, undefined);
});

test('help and version exit with 0 and are JSON with --json', async (t) => {
  const help = await run(['get', '--help']);
  t.is(help.code, 0);
  t.regex(help.text, /--consistency <level>/);
  t.is((await run(['--version'])).text, '1.2.3\n');
  t.is(JSON.parse((await run(['--version', '--json'])).text).text, '1.2.3\n');
  t.regex(JSON.parse((await run(['set', '--help', '--json'])).text).text, /--file/);
});

test('the help lists each command once under its task, on a terminal in two screens of 80 by 24', async (t) => {
  const { text } = await run(['--help']);
  const program = new Command();
  for (const register of await commandsFor([])) register(program, {} as CliContext);
  t.deepEqual(text.match(/(?<=^ {2})[a-z][a-z-]*/gm)?.toSorted(), program.commands.map((one) => one.name()).sort());
  t.regex(text, /\n Copy, back up and restore\n {2}export /);
  const { text: shown } = await run(['--help'], { terminal: true });
  t.regex(shown, /^(.{0,80}\n){1,48}$/);
  t.deepEqual(shown.split(/\s+/).sort(), text.split(/\s+/).sort());
});

test('the help of a command ends with its fine points, also as one JSON document', async (t) => {
  t.regex((await run(['lock', '--help'])).text, /--lease.*\n\nIf the lock is lost/s);
  t.regex(JSON.parse((await run(['app', 'create', '--help', '--json'])).text).text, /--memory.*is refused/s);
});

test('every command has a help text', async (t) => {
  const explained: string[] = [];
  const explain = async (words: readonly string[]): Promise<void> => {
    const help = await run([...words, '--help']);
    t.notRegex(help.text, /.{81}/);
    t.is(help.code, 0, `${words.join(' ')}: ${help.text}`);
    explained.push(words.join(' '));
    const [, commands = ''] = help.text.split('\nCommands:\n');
    for (const [, name] of commands.matchAll(/^ {2}([a-z][a-z-]*)/gm)) {
      if (name !== 'help') await explain([...words, name]);
    }
  };
  await explain([]);
  for (const name of ['set', 'cas', 'counter add', 'counter subtract']) t.true(explained.includes(name), name);
});

test('conflicts --app lists those of its main store, by the names that it uses', async (t) => {
  const version = { stamp: { counter: 1, node: 1 }, valueBytes: 0 };
  const conflicts = ['shop:a', 'shopping:b'].map((key) => ({
    atMs: 0,
    key: Buffer.from(key),
    winner: version,
    loser: version,
  }));
  const applications = { all: [{ name: 'shop', first: 32, count: 1, salts: [] }], usedBytes: {} };
  const admin = { status: async () => ({ applications }), conflicts: async () => ({ conflicts }) };
  const { text } = await run(['conflicts', '--app', 'shop'], {
    client: { admin, topology: { nodes: [{ number: 1 }] } },
  });
  t.is(text.match(/".*"/g)?.join(), '"a"');
});

test('keygen prints a valid table for the keys file, with a new secret each time', async (t) => {
  const first = await run(['keygen', '--role', 'client', '--id', 'app']);
  const second = await run(['keygen', '--role', 'node']);
  const ring = parseKeys('keys.toml', first.text + second.text);
  t.is(ring.secret('client', 'app')?.length, 32);
  t.regex(ring.preferred('node')?.id ?? '', /^node-[0-9a-f]{4}$/);
  const json = JSON.parse((await run(['keygen', '--role', 'client', '--id', 'app', '--json'])).text);
  t.is(json.secret.length, 43);
  t.false(first.text.includes(json.secret));
});

test('keygen restricts a client key to prefixes and databases, and no key of another role', async (t) => {
  const rights = '--read a: --read b: --write shop: --database 0 --database 16'.split(' ');
  const { text } = await run(['keygen', '--role', 'client', '--id', 'shop', ...rights]);
  const grants = { read: ['a:', 'b:'], write: ['shop:'], databases: [0, 16] };
  t.deepEqual(parseKeys('keys.toml', text).rights('shop')?.grants, grants);
  for (const wrong of ['admin --read a', 'client --database 256', 'client --database 0,1', 'client --write a*'])
    t.is((await run(['keygen', '--role', ...wrong.split(' ')])).code, 2, wrong);
});

async function* keysOf(keys: readonly string[], failure?: Error): AsyncGenerator<Uint8Array> {
  for (const key of keys) yield Buffer.from(key, 'latin1');
  if (failure !== undefined) throw failure;
}

test('memdb keys prints one raw key per line, and stops at --limit', async (t) => {
  const asked: unknown[] = [];
  const client = {
    contains: async () => false,
    keysBytes: (options: unknown) => {
      asked.push(options);
      return keysOf(['a:1', 'a:2', '\xff']);
    },
  };
  const all = await run(['keys', '--prefix', 'a:', '--timeout', '5s'], { client });
  t.deepEqual([all.code, Buffer.from(all.output).toString('latin1')], [0, 'a:1\na:2\n\xff\n']);
  t.deepEqual(asked, [{ prefix: 'a:', timeoutMs: 5000 }]);
  t.is((await run(['keys', '--limit', '2'], { client })).text, 'a:1\na:2\n');
  const json = await run(['keys', '--json'], { client });
  t.deepEqual(JSON.parse(json.text), { keys: ['a:1', 'a:2', { keyBase64: '/w==' }], count: 3, complete: true });
  t.deepEqual(JSON.parse((await run(['keys', '--limit', '0', '--json'], { client })).text), {
    keys: [],
    count: 0,
    complete: false,
  });
  t.is((await run(['keys', '--limit', 'many'])).code, 2);
});

test('memdb keys still prints valid JSON if it fails midway, and reports the failure', async (t) => {
  const failure = new MemDbError('unavailable', 'too few replicas');
  const client = { keysBytes: () => keysOf(['a'], failure) };
  const { code, text } = await run(['keys', '--json'], { client });
  t.is(code, 4);
  const document = JSON.parse(text);
  t.deepEqual([document.keys, document.complete, document.error.code], [['a'], false, 'unavailable']);
});

test('export prints all readable entries, and names the counters that it cannot read', async (t) => {
  const read = async (name: Uint8Array): Promise<bigint> => {
    if (`${name}` === `${Buffer.from('over')}`) throw new MemDbError('counter-overflow', 'subtract until it is back');
    return 7n;
  };
  const client = {
    getVersion: async () => ({ bytes: Buffer.from('v') }),
    countersBytes: () => keysOf(['over', 'under']),
    counter: (name: Uint8Array) => ({ parts: async () => [{ value: await read(name) }] }),
    admin: {
      status: async () => ({}),
      topology: async () => ({ highestNumber: 1 }),
      valuePage: async () => ({ keys: [{ key: Buffer.from('k') }] }),
    },
    contains: async () => false,
    relayCommands: async (_key: unknown, commands: unknown[]) => ({
      replies: commands.map(() => Buffer.from('$-1\r\n')),
    }),
    session: { token: 1 },
  };
  const lines = '{"key":"k","value":"v"}\n{"counter":"under","value":"7"}\n';
  const partial = await run(['export'], { client });
  t.deepEqual([partial.code, withoutOrigin(partial.text)], [1, lines]);
  t.is(partial.errors, 'memdb: counter "over": subtract until it is back\n');
  t.like(JSON.parse((await run(['export', '--json'], { client })).text), { count: 2, complete: false });

  const older = { ...client, countersBytes: () => keysOf([], new MemDbError('not-supported', 'Upgrade node 1.')) };
  const keysAlone = await run(['export'], { client: older });
  t.deepEqual([keysAlone.code, withoutOrigin(keysAlone.text)], [1, '{"key":"k","value":"v"}\n']);
  t.regex(keysAlone.errors, /only keys were exported .*--counter.*: Upgrade node 1/);
  t.deepEqual((await run(['export', '--counter', 'hits'], { client: older })).code, 0);
});

test("kill asks for confirmation with the node's name, and needs --yes without a terminal", async (t) => {
  const killed: unknown[] = [];
  const nodes = [
    { number: 2, id: 'a1000000-0000-4000-8000-000000000001', address: '10.0.0.2:10000', zone: '', host: 'h' },
  ];
  const client: FakeClient = {
    topology: { nodes },
    admin: {
      kill: async (node: number, { graceful }: { graceful: boolean }) => void killed.push([node, graceful]),
      status: () => Promise.reject(new MemDbError('connection-lost', 'it was closed')),
    },
  };
  const refused = await run(['kill', '2'], { client, answer: 'n' });
  t.regex(refused.errors, /Kill node 2 \(10\.0\.0\.2:10000\)\? \[y\/N\] memdb: nothing was done/);
  t.is(refused.code, 1);
  t.is((await run(['kill', '2'], { client })).code, 2);
  t.is((await run(['kill', '7', '--yes'], { client })).code, 2);
  t.deepEqual(killed, []);
  t.is((await run(['kill', 'a1000000'], { client, answer: 'yes' })).code, 0);
  t.is((await run(['kill', 'node2', '--graceful', '--yes'], { client })).code, 0);
  t.deepEqual(killed, [
    [2, false],
    [2, true],
  ]);
});

test('kill says that a node was killed only once its process is gone', async (t) => {
  const topology = { nodes: [{ number: 2, id: 'a1', address: 'h:1' }] };
  const killed = (...answers: (number | MemDbError)[]): Promise<Run> => {
    const status = async (): Promise<object> => {
      const answer = answers.length > 1 ? answers.shift() : answers[0];
      return answer instanceof MemDbError ? Promise.reject(answer) : { startedAtMs: answer };
    };
    return run(['kill', '2', '--yes'], { client: { topology, admin: { kill: async () => {}, status } } });
  };
  t.regex((await killed(5, 5, new MemDbError('unavailable', 'no connection'))).text, /was killed/);
  t.regex((await killed(5, 5, 6)).text, /was killed/, 'and started again');
  for (const later of [5, new MemDbError('timeout', 'no answer')]) {
    const survived = await killed(5, later);
    t.like(survived, { code: 1, text: '' });
    t.regex(survived.errors, /was asked to end, but still runs/);
  }
});

test('memdb leave refuses an unreachable node, since the handover would never finish', async (t) => {
  const nodes = [1, 2, 3].map((number) => {
    const address = `10.0.0.${number}:10000`;
    return { number, id: `a${number}`, uuid: testUuid(number), address, zone: '', host: 'h', standing: 'member' };
  });
  const asked: object[] = [];
  const change = async (request: object): Promise<void> => void asked.push(request);
  const leave = async (...dead: readonly number[]): Promise<string> => {
    const status = async (node: number): Promise<object> => {
      if (dead.includes(node)) throw new MemDbError('unavailable', 'nobody answers');
      return {};
    };
    const client: FakeClient = { topology: { nodes }, admin: { topology: async () => ({ nodes }), status, change } };
    const { code, errors } = await run(['leave', '2', '--yes'], { client });
    t.is(code, 1);
    return errors;
  };
  t.regex(await leave(2), /node 2 .* does not answer, and cannot hand over .* memdb remove 2/);
  // Without a majority, no node can be removed.
  t.regex(await leave(2, 3), /node 2 .* cannot hand over .* bring 1 of them back\. .* memdb salvage/);
  t.deepEqual(asked, []);
});

test('memdb leave for the first process of a server waits until all processes of that server have left', async (t) => {
  const [first, second] = [1, 2].map((process) => {
    const uuid = newNodeUuid(new Uint8Array(16), { sibling: testUuid(1), process, processes: 2 });
    return { number: process, uuid, address: `10.0.0.1:1000${process}`, standing: 'member' };
  });
  const other = { number: 3, uuid: testUuid(3), address: '10.0.0.3:10000', standing: 'member' };
  const epoch = (number: number, nodes: object[]): object => ({ ...SETTLED, epoch: number, nodes });
  const departing = (node: object): object => ({ ...node, standing: 'departing' });
  const shown = [
    epoch(1, [first, second, other]),
    epoch(2, [departing(first), departing(second), other]),
    epoch(3, [departing(second), other]),
  ];
  const admin = { topology: async () => shown.shift() ?? epoch(4, [other]), status: async () => ({}) };
  const { text } = await run(['leave', '1', '--yes', '--json', '--skip-size-check'], {
    client: { topology: shown[0], admin },
  });
  t.deepEqual(JSON.parse(text), { change: 'leave', epoch: 4, done: true });
});

test('memdb replace asks for a new node only while none waits', async (t) => {
  const nodes = [1, 2, 3].map((number) => ({
    ...{ number, id: `a${number}`, uuid: testUuid(number), address: `10.0.0.${number}:10000`, standing: 'member' },
  }));
  const settled = { ...SETTLED, epoch: 1, nodes };
  const replace = async (report: object): Promise<string> => {
    const shown = [settled, settled];
    const topology = async (): Promise<object> =>
      shown.shift() ?? { ...settled, epoch: 3, nodes: nodes.slice(0, 2), removed: [nodes[2]] };
    const admin = { topology, status: async () => ({ epoch: 1, ...report }), change: async () => {} };
    const { code, errors } = await run(['replace', '3', '--yes'], { client: { topology: settled, admin } });
    t.is(code, 0, errors);
    return errors;
  };
  t.regex(await replace({}), /start one with an empty data directory/);
  const waiting = [{ kind: 'join', record: { address: '10.0.0.5:10000' } }];
  t.regex(await replace({ waiting }), /^a new node waits at 10.0.0.5:10000\nNo node/);
  t.regex(await replace({ epoch: 2 }), /^No node/, 'it has begun meanwhile');
});

test('a reconfiguration that waits for unreachable nodes names them and gives advice', async (t) => {
  const nodes = (weight: number): object[] =>
    [1, 2, 3, 4, 5].map((number) => {
      const place = { uuid: testUuid(number), address: `10.0.0.${number}:10000`, standing: 'member' };
      return { number, weight: number === 1 ? weight : 1, ...place };
    });
  const settled = { ...SETTLED, epoch: 1, owners: new Uint16Array([1, 2, 3, 4]), nodes: nodes(1) };
  const changes = [{ kind: 'weigh', node: 1, weight: 2 }];
  const pending = { begun: 2, isPaused: false, replicas: 1, owners: new Uint16Array([1, 3, 4]), changes };
  const begun = { ...settled, epoch: 2, pending };
  const done = { ...settled, epoch: 3, nodes: nodes(2) };
  const shown = [settled, settled, begun, begun, done];
  const topology = async (): Promise<object> => shown.shift() ?? done;
  // Node 2 is dead. Node 4 answers this client, but the other nodes cannot reach it.
  const status = async (number: number): Promise<object> => {
    if (number === 2) throw new MemDbError('unavailable', 'nobody answers');
    const reached = number === 4 ? [4] : [1, 3, 5];
    return { members: [1, 2, 3, 4, 5].map((other) => ({ number: other, reachable: reached.includes(other) })) };
  };
  const client: FakeClient = { topology: settled, admin: { topology, status, change: async () => {} } };
  const { code, errors } = await run(['weigh', '1', '2', '--yes'], { client });
  t.is(code, 0, errors);
  const [two, four] = ['node 2 (10.0.0.2:10000)', 'node 4 (10.0.0.4:10000)'];
  t.true(errors.includes(`the change waits: ${two}, ${four} cannot be reached: bring them back, or`), errors);
  t.regex(errors, /memdb remove NODE, or memdb replace NODE/);
  t.true(errors.includes(`the change waits: ${four} cannot be reached: bring it back, or`), errors);
  t.regex(errors, /memdb remove 4, or memdb change abort/);
});

test('memdb status lists limits that are reached or nearly reached, and nodes that are up but not ready', async (t) => {
  const nodes = [1, 2, 3].map((number) => ({ number, uuid: testUuid(number), address: 'h:1', standing: 'member' }));
  const placed = { partitions: 1, replicas: 3, owners: new Uint16Array([1, 2, 3]), clusterId: new Uint8Array(16) };
  const topology = async (): Promise<object> => ({ ...SETTLED, ...placed, epoch: 1, nodes });
  const shown = async (status: (node: number) => object, ...words: string[]): Promise<string> =>
    (await run(['status', ...words], { client: { admin: { topology, status } } })).text;
  const at = (state: string) => ({
    limits: [{ name: 'disk', unit: 'bytes', used: 9, max: 9, state, message: 'free it' }],
  });
  t.regex(await shown(() => ({})), /^health +healthy\nepoch/);
  t.regex(
    await shown(() => ({ failuresPerSecond: { timeout: 0.7 } })),
    /^health +degraded.*\nproblem +2 operations a second fail with timeout/,
  );
  t.regex(await shown(() => at('near')), /^health +healthy\nwarning +nodes 1, 2, 3: free it\n/);
  t.regex(
    await shown((node) => (node === 2 ? at('reached') : {})),
    /^health +degraded: .*\nproblem +node 2: free it\n/,
  );
  t.regex(await shown(() => at('reached')), /^health +unavailable: 1 of 1 partitions refuse writes; reads work\n/);
  t.like(JSON.parse(await shown(() => at('reached'), '--json')), {
    health: 'unavailable',
    partitionsRefusingWrites: 1,
  });
  const waiting = await shown((node) => ({ ready: node === 3 ? 'waiting for the disk' : true }));
  t.regex(waiting, /^health +degraded: .*\nproblem +node 3 does not serve: waiting for the disk\n/);
  const cut = { members: [{ number: 3, reachable: false }] };
  t.regex(await shown((node) => (node === 1 ? cut : {})), /^health +degraded: .*\nproblem +node 1 cannot reach node 3/);
  let asked = 0;
  t.regex(await shown(() => (asked++ === 0 ? cut : {})), /^health +healthy/, 'the nodes were still connecting');
  const upgrading = (node: number) => (node === 2 ? { release: '0.1.0' } : { formats: { known: 2, offered: 2 } });
  t.regex(await shown(upgrading), /\nwarning .* held back by node 2 \(version 0\.1\.0\)\nepoch +1\nformat +1\n/);
});

test('every row of memdb nodes has the same columns, even for a dead node or one without a zone', async (t) => {
  const nodes = [1, 2, 3].map((number) => ({
    ...{ number, uuid: testUuid(number), address: `10.0.0.${number}:10000`, http: '', host: 'h', weight: 1 },
    ...{ zone: number === 1 ? 'a' : '', standing: number === 3 ? 'leaving' : 'member' },
  }));
  const topology = async (): Promise<object> => ({ ...SETTLED, epoch: 1, owners: new Uint16Array([1, 2, 3]), nodes });
  const status = async (number: number): Promise<object> => {
    if (number !== 1) throw new MemDbError('unavailable', 'nobody answers');
    return { ready: true, members: [], release: '0.1.0' };
  };
  const { code, text } = await run(['nodes'], { client: { admin: { topology, status } } });
  t.is(code, 0);
  const lines = text.trimEnd().split('\n');
  t.is(lines.length, 4);
  t.deepEqual([...new Set(lines.map((line) => line.split(/ +/).length))], [12]);
  t.regex(text, / version +format\n1 .* 0\.1\.0 +1\n2 .* \? +1\n/);
});

test('pause and abort report an error if the reconfiguration completed first', async (t) => {
  const node = { number: 1, weight: 1, uuid: '1', address: '10.0.0.1:10000', standing: 'member' };
  const settled = { ...SETTLED, epoch: 1, owners: new Uint16Array([1]), nodes: [node] };
  const changes = [{ kind: 'weigh', node: 1, weight: 2 }];
  const pending = { begun: 2, isPaused: false, replicas: 1, owners: new Uint16Array([1]), changes };
  const begun = { ...settled, epoch: 2, pending };
  const paused = { ...begun, epoch: 3, pending: { ...pending, isPaused: true } };
  const done = { ...settled, epoch: 3, nodes: [{ ...node, weight: 2 }] };
  const aborted = { ...settled, epoch: 3 };
  const outcome = async (kind: string, end: object): Promise<{ code: number; text: string; errors: string }> => {
    const shown = [begun, begun];
    const topology = async (): Promise<object> => shown.shift() ?? end;
    const client: FakeClient = { topology: begun, admin: { topology, change: async () => {} } };
    return run(['change', kind, '--yes'], { client });
  };
  for (const kind of ['pause', 'abort']) {
    const { code, errors } = await outcome(kind, done);
    t.is(code, 1);
    t.regex(errors, /the change was over before it could be (paused|aborted)/);
  }
  t.like(await outcome('pause', paused), { code: 0, text: 'the change is paused\n' });
  t.like(await outcome('abort', aborted), { code: 0, text: 'the change is aborted\n' });
});

test('counter get prints the value, as a string in JSON because it may need 64 bits', async (t) => {
  const client = { counter: (name: string) => ({ get: async () => (name === 'hits' ? -(2n ** 63n) : 0n) }) };
  t.like(await run(['counter', 'get', 'hits'], { client }), { code: 0, text: '-9223372036854775808\n', closed: true });
  const { code, text } = await run(['counter', 'get', 'hits', '--json'], { client });
  t.deepEqual([code, JSON.parse(text)], [0, { counter: 'hits', value: '-9223372036854775808' }]);
});

test('counter add and subtract leave the consistency to the client, and report an unknown outcome', async (t) => {
  const calls: unknown[] = [];
  const counter = (name: string): unknown => ({
    add: async (amount: bigint, options: unknown) => void calls.push(['add', name, amount, options]),
    subtract: async (amount: bigint) => void calls.push(['subtract', name, amount]),
  });
  t.like(await run(['counter', 'add', 'hits'], { client: { counter } }), { code: 0, text: 'added\n' });
  const words = ['counter', 'add', 'hits', '12', '--consistency', 'all', '--json'];
  t.deepEqual(JSON.parse((await run(words, { client: { counter } })).text), { counter: 'hits', added: '12' });
  t.like(await run(['counter', 'subtract', 'hits', '2'], { client: { counter } }), { code: 0, text: 'subtracted\n' });
  t.deepEqual(calls, [
    ['add', 'hits', 1n, {}],
    ['add', 'hits', 12n, { consistency: 'all' }],
    ['subtract', 'hits', 2n],
  ]);
  const lost = new MemDbError('connection-lost', 'gone', { outcome: 'unknown' });
  const failing = { counter: () => ({ add: () => Promise.reject(lost) }) };
  t.is((await run(['counter', 'add', 'hits'], { client: failing })).code, 5);
  t.is((await run(['counter', 'add', 'hits', '1.5'], { client: { counter } })).code, 2);
  t.is((await run(['counter', 'multiply', 'hits'], { client: { counter } })).code, 2);
});

test('the shell uses one connection, continues after errors, and exits with the first error code', async (t) => {
  const values = new Map([['greeting', 'hello']]);
  let connections = 0;
  const client = {
    getVersion: async (key: string) => ({ bytes: values.has(key) ? Buffer.from(values.get(key) ?? '') : undefined }),
    set: async (key: string, value: Uint8Array) => void values.set(key, Buffer.from(value).toString()),
  };
  const lines = [
    '  # a comment',
    'get greeting',
    'get nothing',
    `SET two\\ words "it's \\"so\\""`,
    "get 'two words'",
    'kill 3',
    'set k -',
    'get "open',
    'exit',
    'get greeting',
  ];
  const shell = await run(['shell'], { client, lines, onConnect: () => connections++ });
  t.is(shell.code, 3, 'of the first line that did not end with 0');
  t.is(shell.text, `hello\nstored\nit's "so"\n`);
  t.is(connections, 1);
  t.true(shell.closed);
  for (const said of [/no value|not found|nothing/i, /no command "kill"/, /a word or a file/, /not closed/]) {
    t.regex(shell.errors, said);
  }
  const json = await run(['shell', '--json'], { client, lines: ['get greeting', 'frob'] });
  const documents = json.text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  t.deepEqual([documents[0].value, documents[1].error.code, json.code], ['hello', 'usage', 2]);
});

/** One node without limits. */
const ROOMY = {
  admin: {
    status: async () => ({ number: 1, limits: [], databases: [] }),
    topology: async () => ({
      nodes: [{ number: 1 }],
      partitions: 1,
      replicas: 1,
      owners: [1],
      hashSeed: 0,
      settings: [],
    }),
  },
};

test('an import that fails midway does not say that nothing was stored', async (t) => {
  const setMany = async () => [{}, { error: new MemDbError('memory-full', 'full', { retryable: false }) }];
  const input = Buffer.from('{"key":"a","value":"1"}\n{"key":"b","value":"2"}\n');
  const { text, code } = await run(['import', '-', '--json'], { client: { ...ROOMY, setMany }, input });
  t.like(JSON.parse(text).error, { code: 'memory-full', outcome: 'unknown' });
  t.regex(JSON.parse(text).error.hint, /^some keys may be stored already/);
  t.is(code, 1);
  const unconnected = await run(['import', '-', '--json'], {
    connectError: new MemDbError('unavailable', 'none'),
    input,
  });
  t.like(JSON.parse(unconnected.text).error, { outcome: 'not-applied' });
});

test('a long import reports progress on standard error, except with --json', async (t) => {
  let nowMs = 0;
  const setMany = async (pairs: readonly unknown[]) => {
    nowMs += 3000;
    return pairs.map(() => ({}));
  };
  const input = Buffer.from(Array.from({ length: 4000 }, (_, index) => `{"key":"k${index}","value":"v"}\n`).join(''));
  const options = { client: { ...ROOMY, setMany }, input, nowMs: () => nowMs };
  const { text, errors } = await run(['import', '-'], options);
  t.is(text, '4000 keys stored\n');
  t.regex(errors, /^(memdb: \d+ so far\n){2,4}.*fencing tokens.*\n$/);
  t.regex(errors, /memdb: [1-9]/);
  t.notRegex((await run(['import', '-', '--json'], options)).errors, /so far/);
});

test("import sends expiresAt as an absolute time, and ttl as a TTL for the nodes' clocks", async (t) => {
  const sent: unknown[] = [];
  const set = async (_key: unknown, _value: unknown, { ttlMs, expiresAt }: Record<string, unknown>) =>
    void sent.push(ttlMs ?? expiresAt);
  const at = new Date(1_800_000_060_001);
  const input = Buffer.from(
    `{"key":"a","value":"","expiresAt":"${at.toISOString()}"}\n{"key":"b","value":"","ttl":"1m"}`,
  );
  t.is((await run(['import', '-'], { client: { ...ROOMY, set, setMany: async () => [] }, input })).code, 0);
  t.deepEqual(sent, [at, 60_000]);
});

/** A cluster with these stored keys, and the application `shop` in database 32. */
function clusterWith(...keys: string[]): FakeClient {
  return {
    admin: { status: async () => ({ applications: { all: [{ name: 'shop', first: 32, count: 1 }] } }) },
    keysPage: async () => ({ keys: keys.map((key) => Buffer.from(key, 'latin1')), next: undefined }),
  };
}

test('redis-url moves to the atomic database by itself only while the databases 0 to 15 are known to be unused', async (t) => {
  const files = { keys: keysFile(['app', 'client']) };
  const printed = async (options: RunOptions, ...words: string[]): Promise<string> => {
    const { text, errors } = await run(['redis-url', '--keys', 'keys', '--address', 'db:1', ...words], {
      files,
      ...options,
    });
    return text || errors;
  };
  t.regex(await printed({ client: clusterWith('shop:cart', '\xffdb\x10', '\xffdb\x20') }), /@db:1\/16\n$/);
  const unreachable = { connectError: new MemDbError('unavailable', 'Nobody answers.') };
  for (const options of [
    { client: clusterWith('cart') },
    { client: clusterWith('\xffdb\x01shop:cart') },
    unreachable,
  ]) {
    t.regex(await printed(options), /--atomic for 16.*--database 0/);
    t.regex(await printed(options, '--atomic'), /@db:1\/16\n$/);
    t.regex(await printed(options, '--database', '0'), /@db:1\/0\n$/);
  }
});

test('redis-url prints the URL of the development cluster, or says why there is none', async (t) => {
  const cluster = { clientUrl: url, adminUrl: 'memdb://b', manager: null, nodes: [] };
  const running = (fields: object): RunOptions => ({
    files: { '.memdb/cluster.json': Buffer.from(JSON.stringify({ ...cluster, ...fields })) },
  });
  const files = {
    ...running({ redisUrl: 'redis://removed:password@127.0.0.1:10200' }).files,
    '.memdb/keys.toml': keysFile(['dev-client', 'client'], ['app', 'client']),
  };
  const password = redisPassword(Buffer.from('A'.repeat(43), 'base64url'));
  const redisUrl = `redis://dev-client:${password}@127.0.0.1:10200/16`;
  t.is((await run(['redis-url'], { files, client: clusterWith() })).text, `${redisUrl}\n`);
  const fields = { host: '127.0.0.1', port: 10_200, username: 'dev-client', password, tls: false, database: 16 };
  t.deepEqual(JSON.parse((await run(['redis-url', '--json'], { files, client: clusterWith() })).text), {
    url: redisUrl,
    ...fields,
  });
  t.is(
    (await run(['redis-url', '--key', 'app'], { files, client: clusterWith() })).text,
    `redis://app:${password}@127.0.0.1:10200/16\n`,
  );
  t.regex(
    (await run(['redis-url', '--key', 'x'], { files, client: clusterWith() })).errors,
    /no client key "x"; .* has dev-client, app/,
  );
  t.regex(
    (await run(['redis-url', '--tls'], { files, client: clusterWith() })).errors,
    /the development cluster takes no option but --key/,
  );
  for (const without of [{}, { redisUrl: null }]) {
    const refused = await run(['redis-url'], running(without));
    t.is(refused.code, 1);
    t.regex(refused.errors, /ports for them were in use or an earlier version started it/);
  }
});

test('redis-url finds an installed node by its configuration, or by keys file and address', async (t) => {
  const secret = 'A'.repeat(43);
  const [keys, nodeKeys] = ['keys', 'node-keys'];
  const key = (id: string, role = 'client'): string =>
    `[[key]]\nid = "${id}"\nrole = "${role}"\nsecret = "${secret}"\n`;
  const config = (listen: string, more = ''): Uint8Array =>
    Buffer.from(
      `[node]\nlisten = "10.0.0.1:10000"\n[auth]\nkeys_file = "${keys}"\n[redis]\nlisten = "${listen}"\n${more}`,
    );
  const files = {
    [keys]: Buffer.from(key('peers', 'node') + key('app') + key('other')),
    [nodeKeys]: Buffer.from(key('peers', 'node')),
    plain: config('*:6379'),
    tls: config('[::1]:6379', '[tls]\ncert = "c"\nkey = "d"\n'),
    off: config('off'),
    sentinel: config('*:6379', 'sentinel_listen = "*:26379"\nadvertise = "db1:7000"\nsentinel_auth = false\n'),
    cluster: config('off', 'cluster_listen = "*:7000"\n'),
    balanced: config('off', 'cluster_listen = "*:7000"\ncluster_advertise = "lb:7001"\n'),
    served: config('*:6379', 'load_balancer = "lb:6380"\n'),
    unserved: config('off', 'load_balancer = "lb:6380"\n'),
    unled: config('off', 'cluster_advertise = "lb:7001"\n'),
    ranged: Buffer.from(`${key('shop', 'client')}atomic_from = 32\n`),
    lone: config('off', 'sentinel_listen = "*:26379"\n'),
  };
  const urlOf = async (...words: string[]): Promise<string> => {
    const { text, errors } = await run(['redis-url', ...words], { files, environment: {}, client: clusterWith() });
    return (text || errors).replace(redisPassword(Buffer.from(secret, 'base64url')), 'PASSWORD').trimEnd();
  };
  t.is(await urlOf('--config', 'plain'), 'redis://app:PASSWORD@10.0.0.1:6379/16');
  t.is(await urlOf('--config', 'plain', '--key', 'other'), 'redis://other:PASSWORD@10.0.0.1:6379/16');
  t.is(await urlOf('--config', 'tls'), 'rediss://app:PASSWORD@[::1]:6379/16');
  t.is(await urlOf('--config', 'tls', '--address', 'db.example:1'), 'rediss://app:PASSWORD@db.example:1/16');
  t.is(await urlOf('--keys', keys, '--address', 'db.example:1'), 'redis://app:PASSWORD@db.example:1/16');
  t.is(await urlOf('--keys', keys, '--address', 'db.example:1', '--tls'), 'rediss://app:PASSWORD@db.example:1/16');
  t.regex(await urlOf('--config', 'plain', '--key', 'peers'), /no client key "peers"; the keys file has app, other/);
  t.regex(await urlOf('--config', 'plain', '--keys', nodeKeys), /no key of role "client"/);
  t.regex(await urlOf('--config', 'off'), /redis\.listen of the installed node is "off"/);
  t.regex(await urlOf(), /memdb dev starts one/);
  t.is(await urlOf('--config', 'sentinel'), 'redis://app:PASSWORD@db1:7000/16');
  t.regex(await urlOf('--config', 'sentinel', '--sentinel'), /^name +memdb\nsentinels +db1:26379\nusername +app\n/);
  t.regex(await urlOf('--config', 'plain', '--sentinel'), /redis\.sentinel_listen of the installed node is "off"/);
  t.regex(await urlOf('--config', 'lone', '--sentinel'), /Sentinel needs a Redis port/);
  t.is(await urlOf('--config', 'cluster', '--cluster'), 'redis://app:PASSWORD@10.0.0.1:7000');
  t.is(await urlOf('--config', 'balanced', '--cluster', '--atomic'), 'redis://app:PASSWORD@lb:7001');
  t.regex(await urlOf('--config', 'plain', '--cluster'), /redis\.cluster_listen of the installed node is "off"/);
  t.is(await urlOf('--config', 'served'), 'redis://app:PASSWORD@lb:6380/16');
  t.is(await urlOf('--config', 'served', '--address', 'db:1'), 'redis://app:PASSWORD@db:1/16');
  t.regex(await urlOf('--config', 'unserved'), /redis\.load_balancer is set, but/);
  t.regex(await urlOf('--config', 'unled', '--cluster'), /redis\.cluster_advertise is set, but/);
  t.is(await urlOf('--keys', 'ranged', '--address', 'db:1', '--atomic'), 'redis://shop:PASSWORD@db:1');
});
