import { byteText } from '@memdb/protocol';
import test from 'ava';
import { Crc64 } from '../../../../src/rdb/crc64.js';
import { Output } from '../../../../src/rdb/output.js';
import { RealNode } from '../../../harness/support/real-node.js';
import { clientAt } from '../../support/node-client.js';

function payloadOf(body: string): string {
  const bytes = Buffer.from(`${body}\x0a\0`, 'latin1');
  return byteText(Buffer.concat([bytes, new Crc64().add(bytes).bytes]));
}

test('RESTORE refuses a payload that is damaged or expands too far, and leaves the key as it was', async (t) => {
  const node = await RealNode.start({ requestTimeoutMs: 60_000 });
  t.teardown(() => node.stop());
  const client = await clientAt(t, node.redisPort);
  const compressed = new Output();
  compressed.raw('\0\xc3\x01');
  compressed.length(2 ** 28);
  await client.send([['set', 'k', 'kept']]);
  for (const [payload, error] of [
    [`${payloadOf('\0\x01a')}x`, /checksum are wrong/],
    [payloadOf('\0\x05a'), /Bad data format: the payload is cut off/],
    [payloadOf('\x02\0'), /Bad data format: .* empty/],
    [payloadOf(`${byteText(compressed.take())}a`), /limits.max_value/],
  ] as const) {
    const [refusal, value] = await client.send([
      ['restore', 'k', '0', payload, 'replace'],
      ['get', 'k'],
    ]);
    t.regex(refusal, error);
    t.is(value, '$4\r\nkept\r\n');
  }
});
