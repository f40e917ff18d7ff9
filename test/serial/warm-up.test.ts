import { viewOf } from '@memdb/protocol';
import test from 'ava';
import type { OnPeerAnswer } from '../../src/cluster/links/outgoing-requests.js';
import type { PeerLink } from '../../src/cluster/links/peer-link.js';
import { WarmUp, type WarmUpOptions } from '../../src/serial/collections/warm-up.js';

function warmUpWith(links: readonly (PeerLink | undefined)[], reachable: () => boolean): WarmUp {
  return new WarmUp({
    store: {},
    pulls: { fetchedBytes: 0, lackingRoom: new Set() },
    links,
    reachable,
    onAnswer: () => {},
  } as unknown as WarmUpOptions);
}

function newLink(asked: OnPeerAnswer[] = []): PeerLink {
  const ask: PeerLink['requests']['ask'] = (_opcode, _body, _terms, done) => asked.push(done) !== 0;
  return { number: 2, requests: { ask } } as unknown as PeerLink;
}

test('a warm-up asks again if its only peer was too busy to answer', (t) => {
  const asked: OnPeerAnswer[] = [];
  const warmUp = warmUpWith([undefined, undefined, newLink(asked)], () => true);

  warmUp.advance();
  asked[0](undefined);
  warmUp.advance();
  t.false(warmUp.isDone);

  warmUp.advance();
  const noRoots = new Uint8Array(4);
  asked[1]({ bytes: noRoots, view: viewOf(noRoots), start: 0, end: noRoots.length, epoch: 1 });
  warmUp.advance();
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
