import test from 'ava';
import { AdmissionServer } from '../../src/cluster/links/admission-server.js';
import type { Member } from '../../src/cluster/links/member.js';
import type { PeerLink } from '../../src/cluster/links/peer-link.js';
import { startOf } from '../harness/simulator/world/gossip-world.js';

/** The admission server's answer to a run of n1. It knows that the third run's log reached LSN 100. */
function answer(start: {
  generation: number;
  bootNonce?: string;
  logEnd?: number;
  address?: string;
}): string | undefined {
  const known: Member = withLog(startOf('n1', 3, 0), 100);
  const admissions = new AdmissionServer({
    self: () => startOf('n2', 1, 0),
    isAdmitted: () => true,
    memberOf: (uuid) => (uuid === 'n1' ? known : undefined),
    members: () => [known],
    linkTo: () => undefined,
  });
  const { generation, bootNonce, logEnd, address } = start;
  const plain = withLog(startOf('n1', generation, 0), logEnd ?? 100);
  const asked: Member = {
    ...plain,
    bootNonce: bootNonce ?? plain.bootNonce,
    profile: { ...plain.profile, address: address ?? plain.profile.address },
  };
  let said: string | undefined = 'nothing';
  admissions.onAdmissionRequest(asked, 0, (refusal) => {
    said = refusal;
  });
  return said;
}

function withLog(member: Member, logEnd: number): Member {
  return { ...member, profile: { ...member.profile, logEnd } };
}

test('admission accepts a restarted node that lost no log records, and a repeated request of a known process', (t) => {
  t.is(answer({ generation: 4 }), undefined);
  t.is(answer({ generation: 9, logEnd: 2000 }), undefined);
  t.is(answer({ generation: 3, logEnd: 0 }), undefined);
});

test('admission refuses a lower restart count, or the same count with another boot nonce', (t) => {
  t.regex(
    answer({ generation: 2 }) ?? '',
    /started 3 times, and this is start 2.*copy, or an older state.*empty the data/,
  );
  t.regex(
    answer({ generation: 3, bootNonce: 'ffffffffffffffff' }) ?? '',
    /start 3 of node n1.*copy of the other.*Stop/,
  );
});

test('admission refuses a node whose log ends below its last reported synced LSN', (t) => {
  t.regex(answer({ generation: 4, logEnd: 99 }) ?? '', /ends at LSN 99, and it had LSN 100 on its disk before/);
});

test('admission refuses a node that claims the address of the answering node', (t) => {
  t.regex(
    answer({ generation: 4, address: 'n2:10000' }) ?? '',
    /has the address n2:10000, and is alive.*node\.advertise/,
  );
});

test('a node that is not yet admitted waits up to five seconds before refusing a peer that claims its address', (t) => {
  let isAdmitted = false;
  const admissions = new AdmissionServer({
    self: () => startOf('n2', 1, 0),
    isAdmitted: () => isAdmitted,
    memberOf: () => undefined,
    members: () => [],
    linkTo: () => undefined,
  });
  const said: (string | undefined)[] = [];
  const rightful = startOf('n1', 4, 0);
  const introduce = (nowMs: number): void => {
    const self = { ...rightful, profile: { ...rightful.profile, address: 'n2:10000' } };
    admissions.onAdmissionRequest(self, nowMs, (refusal) => said.push(refusal));
  };
  introduce(0);
  admissions.tick(4900);
  t.deepEqual(said, []);
  admissions.tick(5000);
  t.regex(said[0] ?? '', /has the address n2:10000/);
  introduce(6000);
  isAdmitted = true;
  admissions.tick(6100);
  t.regex(said[1] ?? '', /has the address n2:10000/);
});

/** A stub of the link to an earlier run of n1. */
class LinkToEarlier {
  readonly state = { kind: 'up', peer: { identity: 'n1', bootNonce: startOf('n1', 3, 0).bootNonce } };
  readonly isUp = true;
  heardMs = 0;
  lastAnsweredPing = 0;
  asked = 0;

  ping(): number {
    return ++this.asked;
  }
}

test('a restarted node is refused if its old process still answers a ping, but not for late packets of a dead one', (t) => {
  for (const lives of [false, true]) {
    const link = new LinkToEarlier();
    const admissions = new AdmissionServer({
      self: () => startOf('n2', 1, 0),
      isAdmitted: () => true,
      memberOf: () => startOf('n1', 3, 0),
      members: () => [],
      linkTo: () => link as unknown as PeerLink,
    });
    const said: (string | undefined)[] = [];
    admissions.onAdmissionRequest(startOf('n1', 4, 0), 5000, (refusal) => said.push(refusal));
    // These bytes were delayed on a slow link (seed 1705184500).
    link.heardMs = 5100;
    admissions.tick(5200);
    t.deepEqual(said, []);
    t.true(link.asked > 0);
    if (lives) link.lastAnsweredPing = 1;
    admissions.tick(6100);
    t.is(said.length, 1);
    if (lives) t.regex(said[0] ?? '', /Another process runs as node n1/);
    else t.is(said[0], undefined);
  }
});

test('a node may take the address that a live node had before its restart', (t) => {
  for (const [generation, wanted] of [
    [2, /^undefined$/],
    [3, /has the address/],
  ] as const) {
    const [link, known] = [new LinkToEarlier(), startOf('n1', generation, 0)];
    const admissions = new AdmissionServer({
      self: () => startOf('n2', 1, 0),
      isAdmitted: () => true,
      memberOf: () => undefined,
      members: () => [known],
      linkTo: (uuid) => (uuid === 'n1' ? (link as unknown as PeerLink) : undefined),
    });
    let said = '';
    admissions.onAdmissionRequest({ ...startOf('n3', 4, 0), profile: known.profile }, 0, (refusal) => {
      said = `${refusal}`;
    });
    link.lastAnsweredPing = 1;
    admissions.tick(100);
    t.regex(said, wanted);
  }
});
