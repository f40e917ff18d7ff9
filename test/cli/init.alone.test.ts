import { createPrivateKey, X509Certificate } from 'node:crypto';
import { copyFileSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { connect } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import { filesIn } from '../../scripts/release/bundled-packages.js';
import { commandsFor } from '../../src/cli/command-table.js';
import { runCli } from '../../src/cli/program.js';
import { foundersOf } from '../../src/cli/setup/founders.js';
import { configIn } from '../../src/cli/setup/machine-files.js';
import { formatAddress } from '../../src/config/address.js';
import { keyRoles, parseKeys } from '../../src/config/key-ring.js';
import { processIo } from '../../src/terminal/process-io.js';
import { runMemDb, temporaryDirectory } from '../system/e2e/memdb-process.js';

const realIo = processIo();

/** A cluster's folder that does not exist yet, and `memdb init` for it. */
function newFolder(t: ExecutionContext) {
  const path = join(temporaryDirectory(t), 'my cluster');
  const init = async (line: string, date = '2030-01-01') => {
    let text = '';
    const write = (data: string | Uint8Array): void => {
      text += data;
    };
    const io = { ...realIo, writeOutput: write, writeError: write, nowMs: () => Date.parse(date) };
    const words = ['init', ...line.split(' '), '--to', path];
    const code = await runCli({ arguments: words, version: '0', io, commandsFor, connect });
    return { code, text };
  };
  const files = (): Record<string, string> =>
    Object.fromEntries(filesIn(path, /./).map((file) => [relative(path, file), readFileSync(file, 'utf8')]));
  return { path, init, files, config: (folder: string) => configIn(join(path, folder), realIo).config };
}

test('init writes a folder for each address or name, with its zone and a certificate of one authority', async (t) => {
  const { path, init, files, config } = newFolder(t);
  const { code, text } = await init('10.0.0.1=a, [FD00:0::2]=b DB3.Example.=c --name orders --memory 2GiB');
  t.is(code, 0, text);
  t.true(text.includes(`scp -r '${path}/fd00__2' 'root@[fd00::2]:'\n  ssh root@fd00::2 memdb install fd00__2 --start`));
  t.notRegex(text, /warning/);
  const written = files();
  const keys = parseKeys('keys.toml', written['keys.toml']);
  for (const role of keyRoles) t.is(keys.all(role).length, role === 'viewer' ? 0 : 1);
  const machines = [
    ['10.0.0.1', '10.0.0.1', '10.0.0.1', 'a', 'IP Address:10.0.0.1'],
    ['fd00__2', 'fd00::2', 'fd00::2', 'b', 'IP Address:FD00:0:0:0:0:0:0:2'],
    ['db3.example', 'db3.example', '0.0.0.0', 'c', 'DNS:db3.example'],
  ];
  for (const [folder, host, local, zone, named] of machines) {
    t.deepEqual(readdirSync(join(path, folder)).sort(), ['ca.pem', 'cert.pem', 'key.pem', 'keys.toml', 'memdb.toml']);
    t.like(config(folder), {
      node: { listen: { host: local }, advertise: { host }, zone },
      cluster: { name: 'orders', founders: 3, seeds: machines.map(([, host]) => ({ host, port: 10_000 })) },
      storage: { memoryBytesMax: 2 ** 31 },
    });
    t.is(written[`${folder}/keys.toml`], written['keys.toml']);
    const certificate = new X509Certificate(written[`${folder}/cert.pem`]);
    t.is(certificate.subjectAltName, named);
    t.true(certificate.verify(new X509Certificate(written['ca.pem']).publicKey));
    t.true(certificate.checkPrivateKey(createPrivateKey(written[`${folder}/key.pem`])));
  }
  for (const secret of ['.', 'ca.key', 'keys.toml', 'fd00__2', 'fd00__2/key.pem', 'fd00__2/keys.toml'])
    t.is(statSync(join(path, secret)).mode & 0o077, 0, secret);
});

test('init refuses bad input before it writes anything', async (t) => {
  const { path, init } = newFolder(t);
  const refusals = {
    '': /name 1 to 64/,
    '10.0.1': /no address or name/,
    '10.0.0.256': /no address or name/,
    '../up': /no address or name/,
    'root@db1': /no address or name/,
    'db1:10000': /leave out the port/,
    'fe80::1%eth0': /names an interface/,
    '::': /cannot be dialed/,
    'fd00::1 fd00:0::1': /named twice/,
    'db1=a db2': /db2 has none/,
    'db1=': /the zone in/,
    'db1 --machine-memory 512MiB': /must be a size of 647MiB or more/,
    'db1 --machine-memory 4GiB --memory 2GiB': /cannot be used with/,
    'db1 --memory lots': /max_memory = "lots" must be/,
    'db1 --name a"b': /cluster.name/,
    '--add db1': /the folder that memdb init wrote/,
    '--renew': /the folder that memdb init wrote/,
  };
  for (const [line, reason] of Object.entries(refusals)) {
    const { code, text } = await init(line);
    t.not(code, 0, line);
    t.regex(text, reason);
    t.false(existsSync(path), line);
  }
});

test('init overwrites nothing, and an added machine is no founder', async (t) => {
  const { init, files, config } = newFolder(t);
  t.regex((await init('db1=a db2=b --ipv6')).text, /three machines.*three zones.*--memory 32MiB/s);
  const before = files();
  for (const line of ['db9', '--add db3=c db1=a']) t.regex((await init(line)).text, /nothing is overwritten/);
  t.regex((await init('--add db3')).text, /db3 has none/);
  t.deepEqual(files(), before);
  await init('--add db3=c');
  await init('--add db4=a --memory 1GiB');
  t.like(files(), { ...before, 'db4/keys.toml': before['keys.toml'], 'db4/ca.pem': before['ca.pem'] });
  t.like(config('db4'), {
    node: { listen: { host: '::' } },
    cluster: { founders: 2, seeds: [{ host: 'db1' }, { host: 'db2' }, { host: 'db3' }] },
    storage: { memoryBytesMax: 2 ** 30 },
  });
});

test('init --renew replaces only certificates and their keys, while the authority can sign', async (t) => {
  const { path, init, files } = newFolder(t);
  await init('db1 db2');
  const before = files();
  const changed = (): string[] =>
    Object.entries(files()).flatMap(([name, text]) => (text === before[name] ? [] : name));
  t.regex((await init('--renew db3')).text, /no folder for db3/);
  t.regex((await init('--renew', '2041-01-01')).text, /cannot sign: it expired/);
  t.regex((await init('--renew db2', '2030-12-01')).text, /expire on 2031-12-01/);
  t.deepEqual(changed(), ['db2/cert.pem', 'db2/key.pem']);
  t.regex((await init('--renew', '2039-06-01')).text, /expire on 2039-12-30/);
  t.deepEqual(changed(), ['db1/cert.pem', 'db1/key.pem', 'db2/cert.pem', 'db2/key.pem']);
  copyFileSync(join(path, 'db1/key.pem'), join(path, 'ca.key'));
  t.regex((await init('--renew')).text, /key does not belong/);
});

test('only a running init loads the library for certificates', async (t) => {
  // The library's polyfill gives it away.
  const NODE_OPTIONS =
    "--import=data:text/javascript,process.on('exit',()=>console.error(typeof(Reflect.getMetadata)))";
  const options = { directory: temporaryDirectory(t), environment: { NODE_OPTIONS } };
  for (const words of [['--help'], ['server', '--help']])
    t.regex((await runMemDb(t, words, options)).stderr, /^undefined$/m);
  t.regex((await runMemDb(t, ['init', 'db1', '--to', '.'], options)).stderr, /^function$/m);
});

test('aliases are in every certificate, also of later machines, and a renewal keeps them until they are dropped', async (t) => {
  const { init, files } = newFolder(t);
  const namesOf = (folder: string) => new X509Certificate(files()[`${folder}/cert.pem`]).subjectAltName;
  t.regex((await init('db1 fd00::2 --alias LB.example,10.0.0.100')).text, /also name lb.example, 10.0.0.100/);
  await init('--renew db1 --alias *.own.example');
  await init('--renew --alias [FD00::64] --drop-alias 10.0.0.100');
  await init('--add db3');
  await init('--renew');
  const shared = 'IP Address:FD00:0:0:0:0:0:0:64';
  t.deepEqual(['db1', 'fd00__2', 'db3'].map(namesOf), [
    `DNS:db1, DNS:lb.example, DNS:*.own.example, ${shared}`,
    `IP Address:FD00:0:0:0:0:0:0:2, DNS:lb.example, ${shared}`,
    `DNS:db3, DNS:lb.example, ${shared}`,
  ]);
  for (const line of ['--renew --alias lb:6379', '--add db4 --drop-alias lb.example'])
    t.is((await init(line)).code, 2, line);
});

test('a new authority keeps the access keys of the cluster', async (t) => {
  const [lost, next] = [newFolder(t), newFolder(t)];
  await lost.init('db1');
  const keysFile = join(temporaryDirectory(t), 'keys.toml');
  copyFileSync(join(lost.path, 'keys.toml'), keysFile);
  const { text } = await next.init(`db1 --keys ${keysFile}`);
  t.regex(text, /appended to the ca.pem of every machine.*memdb install db1\n$/s);
  t.is(next.files()['db1/keys.toml'], lost.files()['keys.toml']);
  t.not(next.files()['ca.pem'], lost.files()['ca.pem']);
});

test('init derives the limit from the memory of a machine, and says what fits', async (t) => {
  const { init, config } = newFolder(t);
  t.regex((await init('db1 db2 db3 --machine-memory 4GiB')).text, /limits of 2\.08 GiB together, or for 2\.50? GiB/);
  await init('--add db4');
  await init('--add db5 --machine-memory 8Gi');
  t.regex((await init('--add db6 --machine-memory 64GiB')).text, /runs 5 processes, on the ports 10000 to 10004/);
  await init('--add db7 --machine-memory 32GiB --machine-cores 16');
  t.deepEqual(
    ['db1', 'db5', 'db7'].map((host) => config(host).node.processes),
    [1, 1, 8],
  );
  t.regex((await newFolder(t).init('db1 --machine-memory 1GiB')).text, /app create shop --memory 256MiB/);
  t.deepEqual(
    ['db1', 'db4', 'db5', 'db6'].map((host) => config(host).storage.memoryBytesMax / 2 ** 20),
    [3200, 3200, 6923, 56_960],
  );
});

/** The founders of each machine's folder, which must be the same in all, and all have a folder. */
function commonFounders(t: ExecutionContext, { path, config }: ReturnType<typeof newFolder>): string {
  const configs = readdirSync(path)
    .filter((name) => existsSync(join(path, name, 'memdb.toml')))
    .map(config);
  const [founders, ...others] = configs.map(foundersOf);
  for (const other of others) t.deepEqual(other, founders);
  const addresses = configs.map(({ node }) => formatAddress(node.advertise));
  for (const founder of founders) t.true(addresses.includes(founder), founder);
  return founders.join(' ').replaceAll(':10000', '');
}

test('after every change of the machines, their folders can form the cluster again', async (t) => {
  const folder = newFolder(t);
  for (const [line, founders] of [
    ['db1 db2 db3', 'db1 db2 db3'],
    ['--replace db1=db4', 'db2 db3 db4'],
    ['--add db5', 'db2 db3 db4'],
    ['--replace db5=fd00::5', 'db2 db3 db4'],
    ['--remove db3', 'db2 db4 [fd00::5]'],
    ['--remove db4 fd00::5', 'db2'],
    ['--add db6 db7 db8', 'db2 db6 db7'],
  ]) {
    t.like(await folder.init(line), { code: 0 }, line);
    t.is(commonFounders(t, folder), founders, line);
  }
  t.notRegex(
    Object.entries(folder.files())
      .flatMap(([name, text]) => (name.endsWith('memdb.toml') ? text : []))
      .join(),
    /db[1345]:|fd00/,
  );
  // Neither a folder that was deleted by hand, nor a file that was copied back from a machine, outlasts a renewal.
  const stale = folder.files()['db8/memdb.toml'];
  rmSync(join(folder.path, 'db2'), { recursive: true });
  for (const _ of [1, 2]) {
    t.regex((await folder.init('--renew')).text, /Updated the seeds in .*db8\./);
    t.is(commonFounders(t, folder), 'db6 db7 db8');
    writeFileSync(join(folder.path, 'db8/memdb.toml'), stale);
  }
});

test('a successor is never the only founder beside other machines', async (t) => {
  const folder = newFolder(t);
  for (const line of ['db5', '--add db6', '--replace db5=db1']) await folder.init(line);
  t.is(commonFounders(t, folder), 'db6');
});

test('a successor gets the settings, comments, zone, names and files of the machine that it replaces', async (t) => {
  const { path, init, files, config } = newFolder(t);
  await init('10.0.0.1=a 10.0.0.2=b 10.0.0.3=c --memory 1GiB --alias lb.example');
  const edit = (host: string, change: (text: string) => string): void =>
    writeFileSync(join(path, host, 'memdb.toml'), change(files()[`${host}/memdb.toml`]));
  edit(
    '10.0.0.3',
    (text) => `${text}\n# the dashboard\n[manager]\nlisten = '10.0.0.3:8080' # here\nplain = "accepted"\n`,
  );
  edit('10.0.0.1', (text) => text.replaceAll('", "', '", # a [seed]\n  "').replaceAll('\n', '\r\n'));
  writeFileSync(join(path, '10.0.0.3/encryption.key'), 'kept');
  const { code, text } = await init('--replace 10.0.0.3=db5.example --memory 2GiB');
  t.is(code, 0, text);
  t.regex(text, /memdb install db5.example --start\n.*memdb replace/s);
  t.false(existsSync(join(path, '10.0.0.3')));
  t.like(config('db5.example'), {
    node: { listen: { host: '0.0.0.0' }, advertise: { host: 'db5.example' }, zone: 'c' },
    storage: { memoryBytesMax: 2 ** 31 },
  });
  t.regex(files()['db5.example/memdb.toml'], /# the dashboard\n\[manager\]\nlisten = "0.0.0.0:8080" # here/);
  t.notRegex(files()['db5.example/memdb.toml'] + files()['10.0.0.1/memdb.toml'], /10\.0\.0\.3/);
  t.is(new X509Certificate(files()['db5.example/cert.pem']).subjectAltName, 'DNS:db5.example, DNS:lb.example');
  await init('--replace db5.example=10.0.0.6=d');
  t.like(config('10.0.0.6'), { node: { listen: { host: '10.0.0.6' }, zone: 'd' } });
  await init('--remove 10.0.0.6');
  t.deepEqual(readdirSync(join(path, '10.0.0.6')), ['encryption.key']);
});

test('an added machine gets the settings that were added to all others alike', async (t) => {
  const { path, init, files } = newFolder(t);
  await init('db1 db2');
  for (const host of ['db1', 'db2']) {
    const added = `[storage]\nencryption_key_file = "/keys/memdb"\n`;
    const text = files()[`${host}/memdb.toml`].replace('[storage]\n', added);
    writeFileSync(join(path, host, 'memdb.toml'), text.replace('[node]', `[node]\ndata_dir = "/${host}"`));
  }
  await init('--add db3');
  t.regex(files()['db3/memdb.toml'], /\[storage\]\nencryption_key_file = "\/keys\/memdb"\n/);
  t.notRegex(files()['db3/memdb.toml'], /data_dir/);
});

test('a replacement or removal that is refused changes nothing', async (t) => {
  const { path, init, files } = newFolder(t);
  await init('db1 db2 db3');
  const inline = 'cluster = { seeds = ["db1:10000", "db2:10000", "db3:10000"] }\n';
  writeFileSync(join(path, 'db2/memdb.toml'), inline + files()['db2/memdb.toml'].replace(/\[cluster\].*?\n\n/s, ''));
  const before = files();
  for (const [line, reason] of Object.entries({
    '--replace db3': /the old and the new machine/,
    '--replace db3=db3': /needs no new folder/,
    '--replace db3=db1': /nothing is overwritten/,
    '--replace db9=db4': /no folder for db9, but for db1, db2, db3/,
    '--replace db3=db4=east': /db1 has none/,
    '--replace db3=db4 --memory lots': /max_memory/,
    '--replace db3=db4 --replace db2=db5': /one machine at a time/,
    '--replace db3=db4': /db2\/memdb.toml cannot be edited.*cluster.seeds = \["db1:10000", "db2:10000", "db4:10000"\]/,
    '--remove': /name 1 to 64/,
    '--remove db9': /no folder for db9/,
    '--remove db1 db2 db3': /no machine left/,
  })) {
    const { code, text } = await init(line);
    t.not(code, 0, line);
    t.regex(text, reason);
    t.deepEqual(files(), before, line);
  }
});
