import { findOperation, operationIdOfStamp } from '@memdb/protocol';
import test from 'ava';
import { LoneProposer, operationOf } from '../harness/support/serial-rounds.js';
import { plainState } from '../harness/support/storage-mix-model.js';
import { bytesOf } from '../harness/support/storage-world.js';

test('a Paxos round that builds on a plain write records its id, so that a retry is not applied again', (t) => {
  for (const value of [bytesOf('Ada'), undefined]) {
    const plain = plainState(value, 40, 2, 0);
    const { operations } = new LoneProposer().propose(plain, operationOf('settle'));
    t.is(findOperation(operations, operationIdOfStamp(plain.stamp)), 0);
  }
});
