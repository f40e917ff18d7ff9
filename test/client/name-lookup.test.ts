import { createSocket } from 'node:dgram';
import { promises as dns, type LookupAddress } from 'node:dns';
import { once } from 'node:events';
import { NameLookup, type NameSystem } from '@memdb/client/parts/platform/name-lookup.js';
import { namesToAsk, usesOnlyHostsAndDns } from '@memdb/client/parts/platform/name-sources.js';
import test, { type ExecutionContext } from 'ava';

const POD_RESOLVER = 'search shop.svc.cluster.local svc.cluster.local cluster.local corp.example\noptions ndots:5\n';
const WITH_MULTICAST = { '/etc/nsswitch.conf': 'hosts: files mdns4_minimal [NOTFOUND=return] dns\n' };
const [SERVER_FAILURE, NO_SUCH_NAME] = [2, 3];
const v4 = (address: string): LookupAddress[] => [{ address, family: 4 }];

/** A machine whose DNS server has an address or an error code for each name in `zone`, and is silent about names of `hung`. */
async function machine(t: ExecutionContext, files: Record<string, string> = {}, more: Partial<NameSystem> = {}) {
  const state = { nowMs: 0, asked: [] as string[], zone: new Map<string, string | number>() };
  const server = createSocket('udp4', (query, from) => {
    const labels: string[] = [];
    let at = 12;
    for (; query[at] > 0; at += query[at] + 1) labels.push(query.toString('latin1', at + 1, at + 1 + query[at]));
    const [name, wantsIpv4] = [labels.join('.').toLowerCase(), query.readUInt16BE(at + 1) === 1];
    if (name.includes('hung') || (name.includes('only-ipv4') && !wantsIpv4)) return;
    if (wantsIpv4 && state.asked.at(-1) !== `${name} ${query.readUInt16BE(0)}`)
      state.asked.push(`${name} ${query.readUInt16BE(0)}`);
    const entry = state.zone.get(name) ?? NO_SUCH_NAME;
    const record =
      typeof entry === 'string' && wantsIpv4
        ? [192, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...entry.split('.').map(Number)]
        : [];
    const head = [0x85, 0x80 | (typeof entry === 'number' ? entry : 0), 0, 1, 0, Number(record.length > 0), 0, 0, 0, 0];
    const parts = [query.subarray(0, 2), Buffer.from(head), query.subarray(12, at + 5), Buffer.from(record)];
    server.send(Buffer.concat(parts), from.port, from.address);
  });
  await once(server.bind(0, '127.0.0.1'), 'listening');
  const resolvers: dns.Resolver[] = [];
  t.teardown(() => {
    for (const resolver of resolvers) resolver.resolve4 = resolver.resolve6 = (async () => []) as never;
    for (const resolver of resolvers) resolver.cancel();
    server.close();
  });
  const names = new NameLookup({
    read: (path) => ({ '/etc/resolv.conf': POD_RESOLVER, ...files })[path],
    followsFiles: true,
    hostName: () => 'machine',
    monotonicMs: () => state.nowMs,
    newResolver: () => {
      const resolver = new dns.Resolver({ timeout: 600_000, tries: 1 });
      resolver.setServers([`127.0.0.1:${server.address().port}`]);
      resolvers.push(resolver);
      return resolver;
    },
    getaddrinfo: () => Promise.reject(new Error('the threads of the disk were used')),
    ...more,
  });
  return { names, state, resolvers, asked: () => state.asked.map((one) => one.split(' ')[0]) };
}

test('names that get no answer delay no other, and each is looked up once at a time', async (t) => {
  const { names, state, resolvers } = await machine(t);
  state.zone.set('db.shop.svc.cluster.local', '10.0.0.7');
  for (let dial = 0; dial < 600; dial++) names.addressesOf(`hung-${dial % 60}.example`).catch(() => {});
  t.is(resolvers.length, 60);
  t.deepEqual(await names.addressesOf('db'), v4('10.0.0.7'));
  state.zone.set('db.shop.svc.cluster.local', '10.0.0.8');
  t.deepEqual(await names.addressesOf('db'), v4('10.0.0.8'), 'no address is kept');
});

test('a missing pod costs few questions, none of them outside its Kubernetes, and is found soon after its return', async (t) => {
  const { names, state, asked } = await machine(t);
  const pod = 'memdb-1.memdb.shop.svc.cluster.local';
  for (; state.nowMs < 60_000; state.nowMs += 50)
    await t.throwsAsync(names.addressesOf(pod), { code: 'ENOTFOUND', message: `getaddrinfo ENOTFOUND ${pod}` });
  t.deepEqual(asked(), Array(23).fill(pod));
  state.zone.set(pod, '10.0.0.9');
  state.nowMs += 3200;
  t.deepEqual(await names.addressesOf(pod), v4('10.0.0.9'));
});

test('the search goes on after a server failure, which is not reported as an unknown name', async (t) => {
  const { names, state } = await machine(t);
  state.zone.set('a.corp.example', SERVER_FAILURE).set('a', '10.0.0.1').set('b.corp.example', SERVER_FAILURE);
  t.deepEqual(await names.addressesOf('a'), v4('10.0.0.1'));
  await t.throwsAsync(names.addressesOf('b'), { code: 'EAI_AGAIN' });
});

test('a network that drops the questions for IPv6 addresses still resolves names', async (t) => {
  const { names, state } = await machine(t);
  state.zone.set('only-ipv4.example', '10.0.0.4');
  t.deepEqual(await names.addressesOf('only-ipv4.example.'), v4('10.0.0.4'));
  state.zone.set('only-ipv4.mail.svc.cluster.local', '10.0.0.5');
  t.deepEqual(await names.addressesOf('only-ipv4.mail'), v4('10.0.0.5'), 'also in a later search domain');
});

test('/etc/hosts comes first, with all addresses of a name', async (t) => {
  const hosts = '# 10.9.9.9 db1\n10.0.0.1\tDB1.example db1 # first\r\nfd00::1 db1\n10.0.0.2 db11\nnonsense db1\n';
  const { names, asked } = await machine(t, { '/etc/hosts': hosts });
  t.deepEqual(await names.addressesOf('Db1'), [{ address: 'fd00::1', family: 6 }, ...v4('10.0.0.1')]);
  t.deepEqual(asked(), []);
});

test('with other sources of names, the C library gets one name at a time, and those that wait for it ask DNS', async (t) => {
  const calls: string[] = [];
  const getaddrinfo = (name: string): Promise<LookupAddress[]> => {
    calls.push(name);
    if (name === 'none.local') return Promise.reject(Object.assign(new Error('unknown'), { code: 'ENOTFOUND' }));
    return name === 'printer.local' ? Promise.resolve(v4('10.0.0.5')) : new Promise(() => {});
  };
  const { names, state } = await machine(t, WITH_MULTICAST, { getaddrinfo });
  state.zone.set('db.example', '10.0.0.7');
  t.deepEqual(await names.addressesOf('printer.local'), v4('10.0.0.5'));
  await t.throwsAsync(names.addressesOf('none.local'), { code: 'ENOTFOUND' });
  for (const name of ['hung-1', 'hung-2']) void names.addressesOf(name);
  t.deepEqual(await names.addressesOf('db.example'), v4('10.0.0.7'));
  t.deepEqual(calls, ['printer.local', 'none.local', 'hung-1']);
});

test('names are searched as resolv.conf says', (t) => {
  const asked = (name: string, text: string, host = 'machine'): string => namesToAsk(name, () => text, host).join(' ');
  t.is(asked('db', 'search a.example b.example. # c\n'), 'db.a.example db.b.example db');
  t.is(asked('db.eu', 'search old\ndomain a.example\n'), 'db.eu db.eu.a.example');
  t.is(
    asked('db.eu', 'search eu a.example\noptions ndots:1 rotate\noptions ndots:2\n'),
    'db.eu.eu db.eu.a.example db.eu',
  );
  t.is(asked('db.', POD_RESOLVER), 'db.');
  t.is(asked('db', 'nameserver 10.0.0.53\n', 'machine.a.example'), 'db.a.example db');
  t.is(asked('db', 'search .\n', 'machine.a.example'), 'db');
});

test('only a machine with nothing but /etc/hosts and DNS does without the C library', (t) => {
  const isPlain = (text?: string): boolean => usesOnlyHostsAndDns((path) => (path === '/etc/resolv.conf' ? '' : text));
  t.deepEqual([undefined, 'passwd: files\nhosts:\t files dns # usual\n'].map(isPlain), [true, true]);
  t.deepEqual(['hosts: dns files', 'hosts: files myhostname dns', 'hosts:files resolve'].map(isPlain), [
    false,
    false,
    false,
  ]);
  t.false(usesOnlyHostsAndDns(() => undefined));
});
