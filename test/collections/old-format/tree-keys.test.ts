import test from 'ava';
import { DatabaseProposer, Replica } from '../replica.js';

test('a tree remembers the last use of a key that it has closed, and so evicts another', (t) => {
  const proposer = Object.assign(new DatabaseProposer(new Replica(), 100_000), { hasBuckets: false, nowMs: 1000 });
  proposer.round((database) => database.setString('hot', 'value', 0));
  proposer.settle();
  proposer.nowMs = 2000;
  proposer.round((database) => database.setString('cold', 'value', 0));
  proposer.nowMs = 3000;
  proposer.round((database) => database.get('hot'));
  const { database } = proposer;
  database.trim(0, 100);
  t.is(database.storedKeys.sample(0, false, 3000).name, 'cold');
});

test('the last use of a closed key counts as memory, and takes little however long its name is', (t) => {
  const proposer = Object.assign(new DatabaseProposer(new Replica(), 100_000), { hasBuckets: false, nowMs: 1000 });
  proposer.round((database) => database.setString('k'.repeat(2000), 'value', 0));
  proposer.settle();
  const { database } = proposer;
  database.trim(0, 100);
  t.true(database.heldBytes > 0 && database.heldBytes < 100, `${database.heldBytes}`);
});
