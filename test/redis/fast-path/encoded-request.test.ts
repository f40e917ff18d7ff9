import { OutgoingBuffer } from '@memdb/protocol';
import test from 'ava';
import { Span } from '../../../src/model/span.js';
import { RespReader } from '../../../src/redis/endpoint/resp-reader.js';
import { appendRequest, encodedRequest, encodeSome } from '../../../src/redis/fast-path/encoded-request.js';
import { decodeCommands } from '../../../src/redis/proposer/sent-commands.js';
import { encoded } from '../support/raw-redis.js';

const textOf = ({ bytes, view, end }: OutgoingBuffer): string =>
  `${bytes[0]} ${decodeCommands(new Span().point(bytes, view, 0, end)).map(({ name, args }) => [name, args])}`;

test('a request of many words is encoded over several turns, and the next one begins anew', (t) => {
  const words = Array.from({ length: 70_000 }, (_, at) => `${at}`);
  const seen: string[] = [];
  const reader = new RespReader({
    limits: () => ({ argumentsMax: 1e6, argumentBytesMax: 10, requestBytesMax: 1e6 }),
    onRequest: (request) => {
      if (!encodeSome(request)) return false;
      const withHead = new OutgoingBuffer();
      appendRequest(withHead, request, 2, ['evalsha', 'sha']);
      return seen.push(textOf(withHead), textOf(encodedRequest(new OutgoingBuffer(), request, 3))) > 0;
    },
  });
  const bytes = Buffer.from(encoded(['EVAL', 'source', ...words]) + encoded(['EVAL', 'short', '0']));
  reader.push(bytes, new DataView(bytes.buffer, bytes.byteOffset), 0, bytes.length);
  let turns = 1;
  for (; seen.length === 0; turns++) reader.resume();
  t.is(turns, 4);
  t.true(seen.join(' ') === `2 evalsha,sha,${words} 3 EVAL,source,${words} 2 evalsha,sha,0 3 EVAL,short,0`);
});
