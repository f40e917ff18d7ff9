import type { ClusterTopology } from '@memdb/client';
import test from 'ava';
import { urlUpdateAdvice } from '../../src/cli/reconfiguration/run-reconfiguration.js';
import { testUuid } from '../harness/support/test-keys.js';

function of(...addresses: readonly string[]): ClusterTopology {
  const nodes = addresses.map((address, index) => ({
    number: index + 1,
    uuid: testUuid(index),
    address,
    standing: 'member',
  }));
  return { nodes } as unknown as ClusterTopology;
}

const secret = 'A'.repeat(43);

test('after a node leaves, a URL with the remaining nodes is printed without its secret', (t) => {
  const text =
    urlUpdateAdvice(`memdb://app:${secret}@h1:1,h2:1/?tls=true`, of('h1:1', 'h3:1', '[::1]:4'), 'h2:1') ?? '';
  t.regex(text, /^No node is at h2:1 any more\. .* cluster\.seeds/);
  t.regex(text, /\n {2}memdb:\/\/app:SECRET@h1:1,h3:1,\[::1\]:4\/\?tls=true$/);
  t.false(text.includes(secret));
  t.regex(urlUpdateAdvice(`'memdb://app:${secret}@h1:1'`, of('h3:1'), 'h1:1') ?? '', /SECRET@h3:1$/);
});

test('no new URL is suggested if another node took over the address', (t) => {
  t.is(urlUpdateAdvice(`memdb://app:${secret}@h1:1,h2:1`, of('h1:1', 'h2:1'), 'h2:1'), undefined);
});
