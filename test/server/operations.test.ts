import { Consistency, ErrorCode, Opcode, type WireTopology } from '@memdb/protocol';
import test from 'ava';
import { ReplicaSets } from '../../src/cluster/epochs/replica-sets.js';
import { Request } from '../../src/replies/request.js';
import { Operations, type OperationsOptions } from '../../src/server/operations.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';
import { ReplySink, testReplies } from '../harness/support/reply-sink.js';

test('a write forwarded to a node that has just lost the partition is refused as not-replica', (t) => {
  const owners = Uint16Array.of(2);
  const topology = { epoch: 2, partitions: 1, replicas: 1, owners, settings: [] } as unknown as WireTopology;
  const replication = { hashSeed: 7, sets: new ReplicaSets(topology, 1) };
  const clock = { monotonicMs: () => 1, wallMs: () => 1 };
  const options = {
    replies: testReplies(),
    turn: { nowMs: 1, beginMs: 1 },
    clock,
    telemetry: new NullTelemetry(),
    operationLog: { sampleEvery: 64 },
    replication: () => replication,
    limits: () => ({ keyBytesMax: 100, valueBytesMax: 100 }),
  };
  const operations = new Operations(options as unknown as OperationsOptions);
  const sink = new ReplySink();
  const request = new Request();
  const bytes = Buffer.from('key');
  request.target = sink;
  request.opcode = Opcode.set;
  request.consistency = Consistency.quorum;
  request.isForwarded = true;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  Object.assign(request.keyValue, { bytes, view, keyLength: 2, valueStart: 2, valueLength: 1 });
  operations.run(request);
  sink.flush();
  t.is(Buffer.from(sink.received[0].body).readUInt16LE(), ErrorCode['not-replica']);
});
