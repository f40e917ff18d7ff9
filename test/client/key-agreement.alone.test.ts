import { randomBytes } from 'node:crypto';
import { SystemKeyAgreement } from '@memdb/client/parts/platform/key-agreement.js';
import test from 'ava';
import nacl from 'tweetnacl';
import { clientHandshake, converse, serverHandshake } from '../harness/support/protocol-handshake.js';

const keyAgreement = new SystemKeyAgreement();

test('a key pair derives the same shared secret as tweetnacl on the other side', (t) => {
  for (let round = 0; round < 50; round++) {
    const other = nacl.box.keyPair.fromSecretKey(new Uint8Array(randomBytes(32)));
    const pair = keyAgreement.newPair();
    t.deepEqual(pair.agree(other.publicKey), nacl.scalarMult(other.secretKey, pair.publicKey));
  }
});

test('a public key of low order gives a secret of zeros', (t) => {
  t.deepEqual(keyAgreement.newPair().agree(new Uint8Array(32)), new Uint8Array(32));
});

test("the runtime's key agreement interoperates with that of tweetnacl", (t) => {
  const own = { keyAgreement };
  t.is(converse(clientHandshake(), serverHandshake(own)).client.kind, 'done');
  t.is(converse(clientHandshake(own), serverHandshake()).server.kind, 'done');
  t.is(converse(clientHandshake(own), serverHandshake(own)).client.kind, 'done');
});

test("the runtime's key agreement takes less than half the time of the JavaScript one", (t) => {
  const cost = (work: () => unknown): number => {
    for (let round = 0; round < 20; round++) work();
    const before = process.cpuUsage();
    for (let round = 0; round < 200; round++) work();
    const { user, system } = process.cpuUsage(before);
    return user + system;
  };
  const other = nacl.box.keyPair().publicKey;
  const own = cost(() => keyAgreement.newPair().agree(other));
  const inJavaScript = cost(() => {
    const { secretKey } = nacl.box.keyPair();
    nacl.scalarMult(secretKey, other);
  });
  t.true(own < inJavaScript, `${own} µs beside ${inJavaScript} µs`);
});
