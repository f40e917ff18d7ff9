import test from 'ava';
import { type LiveNode, masterFor, masterNames, type SentinelView } from '../../src/redis/sentinel/live-nodes.js';
import { eventsBetween } from '../../src/redis/sentinel/sentinel-events.js';

const node = (name: string, zone: string): LiveNode => ({
  uuid: name,
  zone,
  data: `${name}:1`,
  cluster: '',
  sentinel: `${name}:2`,
});
const [a1, a2, b1] = [node('a1', 'a'), node('a2', 'a'), node('b1', 'b')];
const viewOf = (...nodes: LiveNode[]): SentinelView => ({
  clusterName: 'shop',
  selfUuid: 'a1',
  zones: ['a', 'b'],
  nodes,
});
const CLIENTS = Array.from({ length: 900 }, (_, index) => `10.0.${index >> 8}.${index & 255}`);
const at = (host: string, proposer?: string) => ({ host, proposer });
const named = (view: SentinelView, name: string) => CLIENTS.map((client) => masterFor(view, name, at(client))?.uuid);

test('sentinels spread clients evenly over the live nodes, in whatever order they know them', (t) => {
  const chosen = named(viewOf(a1, a2, b1), 'shop');
  t.deepEqual(named(viewOf(b1, a2, a1), 'shop'), chosen);
  for (const { uuid } of [a1, a2, b1]) t.true(Math.abs(chosen.filter((one) => one === uuid).length - 300) < 50);
});

test('a sentinel that listens on IPv6 names the same node to an IPv4 client as the others', (t) => {
  const view = viewOf(a1, a2, b1);
  t.deepEqual(
    CLIENTS.map((client) => masterFor(view, 'shop', at(`::ffff:${client}`))?.uuid),
    named(view, 'shop'),
  );
});

test('the master name NAME.ZONE gets a node of that zone while one lives, and otherwise any node', (t) => {
  t.deepEqual(masterNames(viewOf()), ['shop', 'shop.a', 'shop.b']);
  t.deepEqual(new Set(named(viewOf(a1, a2, b1), 'shop.a')), new Set(['a1', 'a2']));
  t.deepEqual(new Set(named(viewOf(a1, a2, b1), 'shop.b')), new Set(['b1']));
  t.deepEqual(new Set(named(viewOf(a1, a2), 'shop.b')), new Set(['a1', 'a2']));
});

test('a subscriber of a sentinel hears when its zone loses its only node, and when that node returns', (t) => {
  const ofZone = (before: SentinelView, now: SentinelView) =>
    eventsBetween(before, now, at(CLIENTS[0]), []).filter(([, payload]) => payload.includes('shop.b '));
  t.deepEqual(ofZone(viewOf(a1, b1), viewOf(a1)), [
    ['+sdown', 'master shop.b b1 1'],
    ['+switch-master', 'shop.b b1 1 a1 1'],
  ]);
  t.deepEqual(ofZone(viewOf(a1), viewOf(a1, b1)), [
    ['+sentinel', 'sentinel b1 b1 2 @ shop.b b1 1'],
    ['-sdown', 'master shop.b b1 1'],
    ['+switch-master', 'shop.b a1 1 b1 1'],
  ]);
});

test("an application's login gets its proposer, unless that is dead or in another zone than the name asks for", (t) => {
  const namedFor = (view: SentinelView, name: string) =>
    new Set(CLIENTS.map((client) => masterFor(view, name, at(client, 'a2'))?.uuid));
  t.deepEqual(namedFor(viewOf(a1, a2, b1), 'shop'), new Set(['a2']));
  t.deepEqual(namedFor(viewOf(a1, a2, b1), 'shop.a'), new Set(['a2']));
  t.deepEqual(namedFor(viewOf(a1, a2, b1), 'shop.b'), new Set(['b1']));
  t.deepEqual(namedFor(viewOf(a1, b1), 'shop'), new Set(['a1', 'b1']));
});

test("an application's subscriber is switched only when a node goes that it may have been given", (t) => {
  const switches = (before: SentinelView, now: SentinelView, proposer: string, earlier: string[]) =>
    new Set(
      CLIENTS.flatMap((client) => eventsBetween(before, now, at(client, proposer), earlier))
        .filter(([channel, payload]) => channel === '+switch-master' && payload.startsWith('shop '))
        .map(([, payload]) => payload),
    );
  t.deepEqual(switches(viewOf(a1, a2, b1), viewOf(a1, a2), 'a2', ['a1', 'a2']), new Set());
  t.deepEqual(switches(viewOf(a1, a2), viewOf(a1, a2, b1), 'b1', ['a1']), new Set());
  t.deepEqual(switches(viewOf(a1, a2, b1), viewOf(a2, b1), 'b1', ['a1', 'b1']), new Set(['shop a1 1 b1 1']));
});
