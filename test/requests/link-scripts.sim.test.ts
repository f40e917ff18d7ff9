import { BodyReader, viewOf } from '@memdb/protocol';
import test from 'ava';
import type { PeerLink } from '../../src/cluster/links/peer-link.js';
import { ReceivedScripts, SentScripts } from '../../src/requests/link-scripts.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('a source crosses a connection once, and again after a new handshake or when the receiver was full', (t) => {
  const received = new ReceivedScripts();
  const lengths: number[] = [];
  const link = {
    peer: {} as PeerLink['peer'],
    send: (_opcode: number, body: Uint8Array = new Uint8Array(0)): void => {
      lengths.push(body.length);
      received.onAnnouncement(new BodyReader('scripts', body, viewOf(body), 0, body.length));
    },
  };
  const sent = new SentScripts(new Array(1000).fill(link));
  const call = (sha: string): void => {
    const scripts = [{ sha, source: sha.repeat(10_000) }];
    sent.announce(link, scripts);
    t.deepEqual([received.take(), received.take()], [scripts, undefined]);
  };
  for (const sha of 'aabaa') call(sha);
  link.peer = {} as PeerLink['peer'];
  call('a');
  t.deepEqual(
    lengths.map((length) => length > 10_000),
    [true, false, true, true, false, true],
  );
});

test('forwarded calls of a long script or library keep their order, and carry no code even after SCRIPT FLUSH', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  const body = `--${'x'.repeat(50_000)}\nreturn redis.call('incr', 'n')`;
  await stage.call(
    'n1',
    ['INCR', 'n'],
    ['FUNCTION', 'LOAD', `#!lua name=l\nredis.register_function('f', function() ${body} end)`],
  );
  const sha = `${await stage.call('n2', ['SCRIPT', 'LOAD', body])}`.split('\r\n')[1];
  const calls = [
    ['EVALSHA', sha, '1', 'n'],
    ['INCR', 'n'],
    ['FCALL', 'f', '1', 'n'],
    ['EVALSHA', sha, '1', 'n'],
  ];
  t.deepEqual(
    await stage.call('n2', ...calls),
    [2, 3, 4, 5].map((sum) => `:${sum}\r\n`),
  );
  await stage.call('n1', ['SCRIPT', 'FLUSH']);
  const { network } = stage.world;
  const deliver = network.deliver.bind(network);
  let deliveredBytes = 0;
  network.deliver = (target, bytes, start, end) => {
    deliveredBytes += end - start;
    deliver(target, bytes, start, end);
  };
  t.deepEqual(
    await stage.call('n2', ...calls),
    [6, 7, 8, 9].map((sum) => `:${sum}\r\n`),
  );
  t.true(deliveredBytes < 20_000, `${deliveredBytes}`);
});
