import test from 'ava';
import type { PeerLink } from '../../src/cluster/links/peer-link.js';
import { WarmUp, type WarmUpOptions } from '../../src/serial/collections/warm-up.js';

function warmUpWith(links: readonly (PeerLink | undefined)[], reachable: () => boolean): WarmUp {
  return new WarmUp({ store: {}, pulls: { fetchedBytes: 0 }, links, reachable } as unknown as WarmUpOptions);
}

const newLink = (): PeerLink => ({ number: 2, isUp: true, peer: {}, send: () => {} }) as unknown as PeerLink;

test('a warm-up asks again if its only peer was too busy to answer', (t) => {
  const link = newLink();
  let isReachable = false;
  const warmUp = warmUpWith([undefined, undefined, link], () => isReachable);

  warmUp.advance();
  t.false(warmUp.isDone);

  isReachable = true;
  warmUp.advance();
  warmUp.onRoots(link, []);
  t.true(warmUp.isDone);
});

test('a warm-up ends at once without peers, and in the end if none answers', (t) => {
  const alone = warmUpWith([undefined], () => false);
  alone.advance();
  t.true(alone.isDone);

  const unanswered = warmUpWith([newLink()], () => false);
  for (let pass = 0; pass < 64; pass++) unanswered.advance();
  t.true(unanswered.isDone);
});
