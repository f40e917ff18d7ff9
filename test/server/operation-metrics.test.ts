import { Consistency, Opcode } from '@memdb/protocol';
import test from 'ava';
import { OperationLog } from '../../src/requests/operation-log.js';
import type { ReplyTarget } from '../../src/requests/replies.js';
import { Request } from '../../src/requests/request.js';
import { OperationMetrics } from '../../src/server/operation-metrics.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';

class Kept extends NullTelemetry {
  readonly seen: [object, number][] = [];
  readonly lines: string[] = [];

  override log(_level?: unknown, event?: string): void {
    this.lines.push(event ?? '');
  }

  override histogram(_name?: string, _help?: string, labels: object = {}): { observe: (seconds: number) => void } {
    return { observe: (seconds) => void this.seen.push([labels, seconds]) };
  }
}

const ID = { node: 1, start: 2, sequence: 3 };

function requestOf(opcode: number, consistency: number, target: object): Request {
  const request = new Request();
  request.opcode = opcode;
  request.consistency = consistency;
  request.target = target as ReplyTarget;
  return request;
}

function following(nowMs: () => number, telemetry: Kept): OperationMetrics {
  const clock = { monotonicMs: nowMs, wallMs: () => 0 };
  return new OperationMetrics(clock, telemetry, new OperationLog(clock, telemetry));
}

test('one operation in 64 is timed, and its reply is unaffected', (t) => {
  let nowMs = 0;
  const telemetry = new Kept();
  const metrics = following(() => nowMs, telemetry);
  const due = Array.from({ length: 640 }, () => metrics.isSampleDue()).filter((yes) => yes);
  t.is(due.length, 10);

  const target = { inflight: 2, dirty: false, closed: false, saturation: undefined };
  const request = requestOf(Opcode.get, Consistency.quorum, target);
  metrics.sample(request, 'coordinated', () => ID);
  request.target.dirty = true;
  nowMs = 3;
  request.target.inflight--;
  t.deepEqual([target.inflight, target.dirty], [1, true]);
  t.deepEqual(telemetry.seen, [[{ operation: 'get', consistency: 'quorum' }, 0.003]]);
  t.deepEqual(telemetry.lines, ['operation']);
});

test('slow sampled operations are logged, at a limited rate', (t) => {
  let nowMs = 1000;
  const telemetry = new Kept();
  const metrics = following(() => nowMs, telemetry);
  for (let operation = 0; operation < 50; operation++) {
    const request = requestOf(Opcode.set, Consistency.all, { inflight: 1 });
    metrics.sample(request, 'forwarded', () => ID);
    nowMs += 100;
    request.target.inflight--;
    nowMs -= 100;
  }
  t.is(telemetry.seen.length, 50);
  t.deepEqual(telemetry.lines, new Array(10).fill('slow-operation'));
});
