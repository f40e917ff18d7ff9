import test from 'ava';
import { NameScopes, type ScopeTree } from '../../../src/model/ordered-names/name-scopes.js';

const HOUR_MS = 3_600_000;

function stage() {
  const world = { nowMs: 0, limitBytes: Number.POSITIVE_INFINITY };
  const scopes: NameScopes = new NameScopes('shop:', {
    nowMs: () => world.nowMs,
    roomBytes: () => world.limitBytes - scopes.bytes,
    onRefused: () => {},
  });
  const fill = (stem: string): boolean => scopes.onFilled(scopes.use(stem) as ScopeTree, true);
  return { world, scopes, fill, names: () => scopes.trees.map(({ scope }) => scope) };
}

test('a scope ends at the first separator behind the root, and the root serves more than sixteen', (t) => {
  const { scopes, fill, names } = stage();
  for (const stem of ['shop:order:7:', 'shop:order:8', 'shop:files/a/']) fill(stem);
  t.deepEqual(names(), ['shop:order:', 'shop:files/']);
  for (let at = 0; at < 14; at++) fill(`shop:${at}:`);
  t.is(scopes.trees.length, 16);
  fill('shop:further:');
  t.deepEqual([names(), scopes.use('shop:order:')?.scope], [['shop:'], 'shop:']);
});

test('a tree goes after an idle day, and that of the root once the scopes in use have their own', (t) => {
  const { world, scopes, fill, names } = stage();
  fill('shop:order:');
  fill('shop:');
  world.nowMs = 20 * HOUR_MS;
  scopes.use('shop:order:');
  world.nowMs = 25 * HOUR_MS;
  scopes.age();
  t.deepEqual([names(), scopes.use('shop:order:')?.scope], [['shop:', 'shop:order:'], 'shop:']);
  scopes.onFilled(scopes.trees[1], true);
  scopes.age();
  t.deepEqual(names(), ['shop:order:']);
  world.nowMs = 50 * HOUR_MS;
  scopes.age();
  t.deepEqual(names(), []);
});

test('a tree that has found no room is built again only with more room, or after a minute', (t) => {
  const { world, scopes } = stage();
  const overfill = (): boolean => {
    const tree = scopes.use('shop:a:') as ScopeTree;
    tree.add(new Uint8Array(30_000), 0, 30_000);
    return scopes.onFilled(tree, false);
  };
  world.limitBytes = 10_000;
  t.deepEqual([overfill(), scopes.use('shop:a:')], [false, undefined]);
  world.nowMs = 61_000;
  t.deepEqual([overfill(), scopes.use('shop:a:')], [false, undefined]);
  world.limitBytes = 40_000;
  t.true(overfill());
});

test('the refusal of a seventeenth scope names the index that it would need', (t) => {
  const { world, scopes, fill } = stage();
  for (let at = 0; at < 16; at++) fill(`shop:${at}:`);
  world.limitBytes = scopes.bytes;
  t.is(scopes.use('shop:further:'), undefined);
  t.regex(scopes.noRoomMessage('shop:further:', ''), /16 other scopes, so .* begin with .shop:., which/);
  t.regex(scopes.noRoomMessage('shop:7:a', ''), /^a range needs .* begin with .shop:7:., which/);
});
