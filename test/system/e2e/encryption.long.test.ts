import {
  appendFileSync,
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { connect } from '@memdb/client';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import test from 'ava';
import { runMemDb } from './memdb-process.js';
import { eventually } from './moving.js';
import { prepare, start } from './single-node.js';

/** The path, the time of the last change and the content of everything in a directory. */
function stateOf(directory: string): [string, number, string][] {
  return ['', ...readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()].map((name) => {
    const stat = statSync(join(directory, name));
    return [name, stat.mtimeMs, stat.isFile() ? readFileSync(join(directory, name), 'latin1') : ''];
  });
}

test('a node encrypts its log, starts only with its key, and the tools read its files with that key', async (t) => {
  const node = await prepare(t);
  const { directory } = node;
  const [data, keyFile] = [join(directory, 'data'), join(directory, 'my.key')];
  const memdb = async (...words: string[]) => {
    const { code, stdout, stderr } = await runMemDb(t, words, { directory, environment: { MEMDB_URL: node.url } });
    return { code, text: `${stdout}${stderr}` };
  };
  const [line, otherLine] = [
    (await memdb('keygen', '--encryption')).text,
    (await memdb('keygen', '--encryption')).text,
  ];
  const [, secret, id] = /^([0-9a-f]{64}) +# key (\w+)\n$/.exec(line) ?? [];
  const plainConfig = readFileSync(node.configFile);
  appendFileSync(node.configFile, `[storage]\nencryption_key_file = "${keyFile}"\n`);
  writeFileSync(keyFile, line);
  chmodSync(keyFile, 0o644);

  const server = await start(t, node);
  t.regex(server.stderr, /my\.key can be read by other users.*my\.key is on the file system of/s);
  const db = await connect(node.url, { timeoutMs: 60_000 });
  await db.set('canary-name', 'canary-value');
  await db.close();
  t.regex((await memdb('backup', '--to', 'plain')).text, /no backup is taken.*--unencrypted/);
  t.is((await memdb('backup', '--to', 'plain', '--unencrypted')).code, 0);
  const status = (await memdb('status')).text;
  t.regex(status, new RegExp(`^disk +encrypted with key ${id} on node 1$`, 'm'));
  t.regex(status, /^warning +the data on disk is encrypted, but the last backup is not/m);
  const recipient = await identityToRecipient(await generateX25519Identity());
  t.is((await memdb('backup', '--to', 'vault', '--encrypt-to', recipient)).code, 0);
  t.notRegex((await memdb('status')).text, /last backup/);
  server.signal('SIGKILL');
  await server.ended;
  const before = stateOf(data);
  t.false(before.join().includes('canary'));
  const shown = [server.stderr, status, before, stateOf(join(directory, 'plain'))].join();
  for (const form of ['hex', 'base64url', 'latin1'] as const)
    t.false(shown.includes(Buffer.from(secret, 'hex').toString(form)));

  const refused = async (message: RegExp, ...words: string[]): Promise<void> => {
    const { code, text } = await memdb(...words);
    t.is(code, 1, text);
    t.regex(text.replace(/^\{.*\n/gm, ''), new RegExp(`^memdb: .*${message.source}.*\n$`));
    t.true(stateOf(data).join() === before.join(), `${words} has changed a file`);
  };
  const serve = ['server', '--config', node.configFile];
  writeFileSync(keyFile, otherLine);
  await refused(new RegExp(`encrypted with key ${id}, and .*my\\.key has only key`), ...serve);
  await refused(/has only key/, ...serve, '--check-config');
  writeFileSync(keyFile, `None\n${line}`);
  await refused(/my\.key begins with "none"/, ...serve);
  writeFileSync(keyFile, line.slice(1));
  await refused(/my\.key: line 1 is neither/, ...serve);
  rmSync(keyFile);
  await refused(/my\.key: there is no such file; storage\.encryption_key_file names it/, ...serve);
  writeFileSync(node.configFile, plainConfig);
  await refused(/storage\.encryption_key_file has no key/, ...serve);

  const segment = join(data, before.find(([name]) => name.includes('1.seg.'))?.[0] ?? '');
  const salvage = ['salvage', '--from', data, '--to', 'saved'];
  for (const words of [['log', 'verify', segment], salvage])
    await refused(/--encryption-key-file has no key/, ...words);
  t.false(existsSync(join(directory, 'saved')));
  writeFileSync(keyFile, otherLine + line);
  const withKey = ['--encryption-key-file', keyFile];
  t.regex((await memdb('log', 'verify', segment, ...withKey)).text, /\n {2}sound\n$/);
  t.regex((await memdb('log', 'dump', segment, ...withKey)).text, /canary-name.* = .*canary-value/);
  t.regex((await memdb(...salvage, ...withKey)).text, /of node 1 saved.*saved is not encrypted/s);
  t.true(stateOf(join(directory, 'saved')).join().includes('canary-value'));
});

test('a process that dies returns with the keys of its server, although the key file has gone', async (t) => {
  const node = await prepare(t);
  const keyFile = join(node.directory, 'my.key');
  writeFileSync(keyFile, (await runMemDb(t, ['keygen', '--encryption'], node)).stdout, { mode: 0o600 });
  const settings = ['node.processes=2', `storage.encryption_key_file=${keyFile}`];
  const server = await start(
    t,
    node,
    settings.flatMap((one) => ['--set', one]),
  );
  await using db = await connect(node.url, { timeoutMs: 60_000 });
  const keys = Array.from({ length: 50 }, (_, at) => `key${at}`);
  await db.setMany(keys.map((key) => [key, key]));
  rmSync(keyFile);
  const children = readFileSync(`/proc/${server.pid}/task/${server.pid}/children`, 'utf8').trim().split(' ');
  process.kill(Number(children.at(-1)), 'SIGKILL');
  await server.logged('process-died');
  await eventually(async () => (await db.getMany(keys).catch(() => undefined)) !== undefined);
  t.deepEqual(
    (await db.getMany(keys)).map(({ value }) => value),
    keys,
  );
});
