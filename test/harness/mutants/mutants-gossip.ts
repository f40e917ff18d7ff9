import type { Mutant } from './mutants.js';

const MEMBER = 'dist/src/cluster/links/member.js';
const PROBER = 'dist/src/cluster/gossip/prober.js';
const RUMORS = 'dist/src/cluster/gossip/rumors.js';
const SWIM = 'dist/src/cluster/gossip/swim.js';
const TIMING = 'dist/src/cluster/links/timing.js';

/** Not imported from the simulator, which would load the modules before they are mutated. */
const workload = 'gossip';

/** Planted in gossip and failure detection. */
export const GOSSIP_MUTANTS: readonly Mutant[] = [
  {
    name: 'suspicion-not-refuted',
    why: 'A member does not refute a suspicion against it.',
    file: SWIM,
    find: "this.#announceOwnState(incarnation + 1, 'alive');",
    replace: '',
    workload,
  },
  {
    name: 'refutation-without-incarnation',
    why: 'A member refutes a suspicion without raising its incarnation.',
    file: SWIM,
    find: "this.#announceOwnState(incarnation + 1, 'alive');",
    replace: "this.#announceOwnState(incarnation, 'alive');",
    workload,
  },
  {
    name: 'incarnation-ignored-in-merge',
    why: 'Merging ignores incarnations, so the worse state wins even after a refutation.',
    file: MEMBER,
    find: 'return (a.incarnation - b.incarnation ||',
    replace: 'return (',
    workload,
  },
  {
    name: 'death-below-a-newer-incarnation',
    why: 'A death rumor is believed although the member has refuted it.',
    file: MEMBER,
    find: 'const claim = compareClaims(held.claim, heard.claim) >= 0 ?',
    replace: "const claim = heard.claim.state !== 'dead' && compareClaims(held.claim, heard.claim) >= 0 ?",
    workload,
  },
  {
    name: 'no-indirect-probe',
    why: 'A member that misses a direct probe is suspected without indirect probes.',
    file: PROBER,
    find: 'const relays = this.#options.relays(INDIRECT_PROBES, target);',
    replace: 'const relays = [];',
    workload,
  },
  {
    name: 'restarted-generation-ignored',
    why: 'Gossip merges the states of a node without regard to its restarts.',
    file: MEMBER,
    find: 'if (later !== 0) return later > 0 ? held : heard;',
    replace: '',
    workload,
  },
  {
    name: 'incarnation-raised-by-others',
    why: 'A node raises the incarnation of the member that it suspects.',
    file: SWIM,
    find: "const claim = { incarnation, state: 'suspect', by: this.#self.uuid",
    replace: "const claim = { incarnation: incarnation + 1, state: 'suspect', by: this.#self.uuid",
    workload,
  },
  {
    name: 'death-without-time-to-refute',
    why: 'A suspect gets only one round to refute the suspicion.',
    file: TIMING,
    find: 'const min = (SUSPICION_ROUNDS + Math.log10(liveMembers)) * ROUND_MS;',
    replace: 'const min = ROUND_MS / (1 + healthScore);',
    workload,
  },
  {
    name: 'own-silence-blamed-on-others',
    why: 'A node counts its own pause against the peers whose answers it did not read.',
    file: 'dist/src/cluster/health/pause-aware-clock.js',
    find: 'const countedMs = Math.min(elapsedMs, tickMs + this.#tickMs / 2);',
    replace: 'const countedMs = elapsedMs;',
    workload,
  },
  {
    name: 'rumor-told-once',
    why: 'Each member forwards a rumor only once.',
    test: 'test/cluster/swim.test.ts',
    file: RUMORS,
    find: 'const limit = retransmitLimit(liveMembers);',
    replace: 'const limit = 1;',
    workload,
  },
  {
    name: 'dead-are-never-tried-again',
    why: 'Dead members are never contacted again, so a network partition never heals.',
    file: SWIM,
    find: 'if (dead.length > 0)',
    replace: 'if (false)',
    test: 'test/cluster/swim.test.ts',
  },
  {
    name: 'contact-is-not-told-all',
    why: 'A contact sends a new node only its own record instead of the full member list.',
    test: 'test/cluster/swim.test.ts',
    file: SWIM,
    find: 'return [this.self, ...this.#others.values()];',
    replace: 'return [this.self];',
    workload,
  },
];
