import assert from 'node:assert/strict';
import type { ClientLibrary } from './client-libraries.js';
import { valueText } from './key-space.js';

/** A load of a client library. Both functions take the index of a key, and reject after a wrong answer. */
interface Calls {
  /** Runs once for each key, before the load. */
  store(key: number): Promise<unknown>;
  call(key: number): Promise<unknown>;
}

const VALUES = [valueText(0), valueText(1)];
const [VALUE] = VALUES;

function repeated(call: Calls['call']): Calls {
  return { store: call, call };
}

export const CLIENT_CALLS: Readonly<Record<string, (db: ClientLibrary, keys: readonly string[]) => Calls>> = {
  set: (db, keys) => repeated((key) => db.set(keys[key], VALUE)),
  get: (db, keys) => ({
    store: (key) => db.set(keys[key], VALUE),
    call: async (key) => assert.equal(await db.get(keys[key]), VALUE),
  }),
  'quorum-get': (db, keys) => ({
    store: (key) => db.set(keys[key], VALUE),
    call: async (key) => assert.equal((await db.quorumGet(keys[key])).value?.length, VALUE.length),
  }),
  mixed: (db, keys) => ({
    store: (key) => db.set(keys[key], VALUE),
    call: async (key) =>
      Math.random() < 0.5 ? db.set(keys[key], VALUE) : assert.equal(await db.get(keys[key]), VALUE),
  }),
  cas: (db, keys) => {
    const held = new Array<string | undefined>(keys.length);
    return repeated(async (key) => {
      const expected = held[key];
      held[key] = VALUES[expected === VALUE ? 1 : 0];
      assert.ok(await db.cas(keys[key], expected, held[key]), 'a cas was not applied');
    });
  },
  add: (db, keys) => repeated((key) => db.counter(keys[key]).add(1n, { consistency: 'quorum' })),
  'hot-update': (db, [key]) => {
    const stock = db.json?.<{ sold: number }>();
    assert.ok(stock, 'this library has no update');
    return { store: async () => {}, call: () => stock.update(key, ({ sold } = { sold: 0 }) => ({ sold: sold + 1 })) };
  },
};
