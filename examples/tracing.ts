import { tracingChannel } from 'node:diagnostics_channel';
import { MemDbError, type TracedCall } from '@memdb/client';
import { type Span, SpanKind, SpanStatusCode, type Tracer } from '@opentelemetry/api';

/**
 * Makes an OpenTelemetry span of each call of every MemDB client in this process. Returns a function that ends this.
 * The spans have no keys and no messages of errors, since those may quote private data.
 *
 * @example traceMemDb(trace.getTracer('memdb'));
 */
export function traceMemDb(tracer: Tracer): () => void {
  const channel = tracingChannel<TracedCall>('memdb:call');
  const spans = new WeakMap<TracedCall, Span>();
  const subscriber = {
    start(traced: TracedCall): void {
      const attributes = {
        'db.system.name': 'memdb',
        'db.operation.name': traced.call,
        'db.namespace': traced.database?.toString(),
      };
      spans.set(traced, tracer.startSpan(traced.call, { kind: SpanKind.CLIENT, attributes }));
    },
    error(traced: TracedCall): void {
      const code = traced.error instanceof MemDbError ? traced.error.code : '_OTHER';
      spans.get(traced)?.setAttribute('error.type', code).setStatus({ code: SpanStatusCode.ERROR });
    },
    asyncEnd: (traced: TracedCall): void => spans.get(traced)?.end(),
    end(): void {},
    asyncStart(): void {},
  };
  channel.subscribe(subscriber);
  return () => channel.unsubscribe(subscriber);
}
