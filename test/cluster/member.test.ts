import test from 'ava';
import * as fc from 'fast-check';
import {
  compareClaims,
  compareRuns,
  MEMBER_STATES,
  type Member,
  mergeMembers,
  type Profile,
} from '../../src/cluster/links/member.js';
import { startOf } from '../harness/simulator/world/gossip-world.js';

/** Arbitrary entries for one node. As in production, its profile is the same for one run and version. */
const member: fc.Arbitrary<Member> = fc
  .record({
    generation: fc.integer({ min: 1, max: 3 }),
    nonce: fc.constantFrom('00000000000000aa', '00000000000000bb'),
    incarnation: fc.nat(3),
    state: fc.constantFrom(...MEMBER_STATES),
    by: fc.constantFrom('', 'n2', 'n3'),
    sinceMs: fc.nat(3),
    version: fc.nat(3),
  })
  .map(({ generation, nonce, incarnation, state, by, sinceMs, version }) => {
    const { profile } = startOf('n1', generation, 0);
    const reported: Profile = { ...profile, version, load: version * 100 + generation };
    return { uuid: 'n1', generation, bootNonce: nonce, claim: { incarnation, state, by, sinceMs }, profile: reported };
  });

function holds<Values>(property: fc.Property<Values>): Promise<void> {
  return fc.assert(property, { numRuns: 3000 });
}

test('merging member entries is commutative', async (t) => {
  await holds(fc.property(member, member, (a, b) => void t.deepEqual(mergeMembers(a, b), mergeMembers(b, a))));
  t.pass();
});

test('merging member entries is associative', async (t) => {
  const property = fc.property(member, member, member, (a, b, c) => {
    t.deepEqual(mergeMembers(mergeMembers(a, b), c), mergeMembers(a, mergeMembers(b, c)));
  });
  await holds(property);
  t.pass();
});

test('merging member entries is idempotent, and returns the same object when nothing is new', async (t) => {
  const property = fc.property(member, member, (a, b) => {
    const once = mergeMembers(a, b);
    t.is(mergeMembers(once, a), once);
    t.is(mergeMembers(once, b), once);
  });
  await holds(property);
  t.pass();
});

test('merging gossip entries never yields an older restart count, liveness state or profile version', async (t) => {
  const property = fc.property(member, member, (held, heard) => {
    const merged = mergeMembers(held, heard);
    const later = compareRuns(merged, held);
    t.true(later >= 0);
    if (later > 0) return;
    t.true(compareClaims(merged.claim, held.claim) >= 0);
    t.true(merged.profile.version >= held.profile.version);
  });
  await holds(property);
  t.pass();
});

test('in gossip, a higher incarnation overrides a suspicion, and a restart overrides being declared dead', async (t) => {
  const property = fc.property(member, (accused) => {
    const { claim } = accused;
    const alive = { incarnation: claim.incarnation + 1, state: 'alive', by: '', sinceMs: 9 } as const;
    const refuted = { ...accused, claim: alive };
    t.is(mergeMembers(accused, refuted).claim, alive);
    t.is(mergeMembers(refuted, accused).claim, alive);
    const restarted = startOf('n1', accused.generation + 1, 9);
    t.is(mergeMembers(accused, restarted), restarted);
    t.is(mergeMembers(restarted, accused), restarted);
  });
  await holds(property);
  t.pass();
});
