import { BodyReader, viewOf } from '@memdb/protocol';
import test from 'ava';
import { acceptKeyOffer, LinkKey } from '../../src/cluster/links/link-key.js';

const [OLD, NEW] = ['old', 'new'].map((id, at) => ({ id, secret: new Uint8Array(32).fill(at) }));
const [transcript, ofOtherConnection] = [1, 2].map((byte) => new Uint8Array(64).fill(byte));

function accept(offer: Uint8Array, secret: Uint8Array | undefined, handshake = transcript) {
  return acceptKeyOffer(new BodyReader('rekey', offer, viewOf(offer), 0, offer.length), handshake, () => secret);
}

test('a link changes its key only on a proof of that secret, by the other side of this connection', (t) => {
  const key = new LinkKey(OLD, { transcript });
  const offer = key.offer(NEW);
  t.is(accept(offer, undefined), undefined);
  t.is(accept(offer, OLD.secret), undefined);
  t.is(accept(offer, NEW.secret, ofOtherConnection), undefined);
  for (const wrong of [offer.subarray(-32), new Uint8Array(0)]) key.onReply(wrong);
  t.deepEqual([key.proven, key.isSettledOn(OLD), key.isSettledOn(NEW)], [OLD, false, false]);

  const accepted = accept(offer, NEW.secret);
  t.deepEqual(accepted?.key, NEW);
  if (accepted !== undefined) key.onReply(accepted.reply);
  t.true(key.isSettledOn(NEW));
});
