import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { MemDbError, TracedCall } from '@memdb/client';
import { BasicTracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-base';
import { traceMemDb } from '../../examples/tracing.js';
import { staged } from './support/staged.js';

staged('the example makes one span of each call', {}, async (t, { db }) => {
  const exporter = new InMemorySpanExporter();
  const stop = traceMemDb(
    new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).getTracer('memdb'),
  );
  await db.set('a', '1');
  await db.database(3).cas('a', undefined, '1');
  await db.counter('c').subtract(1n);
  await db.database(16).transaction(() => db.get('a'));
  await t.throwsAsync(db.hash('a').get('f'));
  stop();
  await db.get('a');
  const spans = exporter
    .getFinishedSpans()
    .map(({ name, attributes }) => [name, attributes['db.namespace'], attributes['error.type']].join());
  t.deepEqual(spans, ['set,,', 'cas,3,', 'counter.subtract,,', 'get,,', 'transaction,16,', 'hget,,wrong-type']);
});

staged('a call in a space is traced once, with the name of the space', {}, async (t, { db }) => {
  const calls: string[] = [];
  const note = (traced: unknown): void => {
    const { call, key, database, space } = traced as TracedCall;
    calls.push([call, key, database, space].join());
  };
  subscribe('tracing:memdb:call:start', note);
  const acme = db.space('acme');
  await acme.set('a', '1');
  await acme.hash('h').get('f');
  await acme.drop();
  unsubscribe('tracing:memdb:call:start', note);
  t.deepEqual(calls, ['set,a,,acme', 'hget,h,,acme', 'space.drop,acme,,acme']);
});

staged('the example exports no stored value, also when an error quotes one', {}, async (t, { db }) => {
  const exporter = new InMemorySpanExporter();
  await db.set('a', '{"card":4111111111111111111}');
  const stop = traceMemDb(
    new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).getTracer('memdb'),
  );
  await t.throwsAsync(db.json().get('a'), { message: /4111/ });
  await t.throwsAsync(
    db.atomic().transaction(() => Promise.reject(Object.assign(new Error('4111'), { code: '4111' }))),
  );
  stop();
  const spans = exporter
    .getFinishedSpans()
    .map(({ name, attributes, status, events }) => [name, attributes, status, events]);
  t.regex(JSON.stringify(spans), /wrong-type.*_OTHER/);
  t.notRegex(JSON.stringify(spans), /4111/);
});

staged('an error names its call, also when several calls fail for one reason', {}, async (t, { db, cluster }) => {
  cluster.crash('n1', { powerLoss: false });
  const calls = [
    db.get('a'),
    db.set('b', ''),
    db.cas('c', '', ''),
    db.counter('d').get(),
    db.database(3).delete('e'),
    db.json().get('f'),
  ];
  const errors = await Promise.all(calls.map((call) => t.throwsAsync(call) as Promise<MemDbError>));
  t.deepEqual(
    errors.map(({ call, key }) => `${call} ${key}`),
    ['get a', 'set b', 'cas c', 'counter.get d', 'delete e', 'json.get f'],
  );
  for (const { call, message, stack } of errors) t.true(stack?.startsWith(`MemDbError: ${call}: ${message}`), stack);
});
