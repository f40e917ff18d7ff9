import test from 'ava';
import { REPLAY_FUEL_MAX } from '../../src/collections/open-collections.js';
import { DatabaseProposer, Replica } from './replica.js';

test('a proposer replays only the pages that a rival has added, and everything after a lost round', (t) => {
  const replica = new Replica();
  const [one, rival] = [1, 2].map(() => new DatabaseProposer(replica, REPLAY_FUEL_MAX));
  const write = (at: DatabaseProposer, key: string): void =>
    at.round((keys) => keys.setString(key, key, 0), key === 'lost');
  for (let round = 0; round < 100; round++) write(round % 11 < 3 ? one : rival, `${round}`);
  t.is(one.replays + rival.replays, 1);
  write(one, 'lost');
  write(rival, '100');
  for (const { database } of [one, rival])
    t.deepEqual(
      database
        .scan(0, 999)
        .names.map(Number)
        .sort((a, b) => a - b),
      Array.from({ length: 101 }, (_, key) => key),
    );
  t.is(one.replays + rival.replays, 2);
});
