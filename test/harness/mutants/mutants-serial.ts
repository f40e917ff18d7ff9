import type { Mutant } from './mutants.js';

const ACCEPTOR = 'dist/src/serial/acceptor.js';
const RULES = 'dist/src/model/acceptor-rules.js';
const APPLY = 'dist/src/serial/apply.js';
const KEY = 'dist/src/serial/round-driver.js';
const STATES = 'dist/src/serial/quorum-states.js';
const COORDINATOR = 'dist/src/serial/coordinator.js';

/** Planted in the Paxos rounds of serial keys, and in their interaction with plain operations. */
export const SERIAL_MUTANTS: readonly Mutant[] = [
  {
    name: 'promise-not-synced',
    why: 'An acceptor sends a promise before syncing it.',
    workload: 'serial',
    file: ACCEPTOR,
    find: 'this.#whenSynced(() => answer(watermark.serial === undefined ? reported : { ...reported, floor: watermark }));',
    replace: 'answer(watermark.serial === undefined ? reported : { ...reported, floor: watermark });',
  },
  {
    name: 'acceptance-not-synced',
    why: 'An acceptor acknowledges an Accept before syncing it.',
    workload: 'serial',
    file: ACCEPTOR,
    find: "this.#whenSynced(() => answer({ kind: 'accepted' }));",
    replace: "answer({ kind: 'accepted' });",
  },
  {
    name: 'accepted-value-forgotten',
    why: 'A proposer adopts the state of the lowest accepted ballot instead of the highest.',
    workload: 'serial',
    file: RULES,
    find: 'isFirmState(one) && (ballots > 0 ||',
    replace: 'isFirmState(one) && (ballots < 0 ||',
  },
  {
    name: 'ballot-used-twice',
    why: 'Ballots count up from the competing ballot instead of the Lamport clock, so two rounds can share one.',
    workload: 'serial',
    file: KEY,
    find: 'counter: lamport.next(this.#preemptedBy + lead),',
    replace: 'counter: this.#preemptedBy + 1,',
  },
  {
    name: 'plain-write-not-fenced',
    why: 'A replica that has promised, but accepted nothing, still stores plain writes.',
    workload: 'serial',
    file: 'dist/src/storage/index/key-directory.js',
    find: 'if (isPaxosRecordKind(heldKind)) {',
    replace: 'if (isPaxosRecordKind(heldKind) && heldCounter !== 0) {',
  },
  {
    name: 'adoption-ignores-the-newest-plain',
    why: 'The first round of a key adopts the oldest plain version in its majority.',
    workload: 'serial',
    file: STATES,
    find: '(outranks(state, best) ? state : best)',
    replace:
      '((state.accepted.counter + best.accepted.counter === 0 ? outranks(best, state) : outranks(state, best)) ? state : best)',
  },
  {
    name: 'adopted-version-without-its-id',
    why: 'A plain version that a round adopts is not remembered as an applied operation.',
    workload: 'serial',
    file: 'dist/src/serial/proposer.js',
    find: 'draft.remembered.addPlainWrite(head.stampCounter, head.stampNode);',
    replace: ';',
  },
  {
    name: 'operation-id-dropped-on-re-proposal',
    why: 'An operation whose round was outbid is proposed again as a new one.',
    workload: 'serial',
    file: KEY,
    find: 'operation.isRepeated = true;',
    replace: 'operation.sequence = 0; continue;',
  },
  {
    name: 'repair-ignores-the-promise',
    why: 'An acceptor stores a relayed state although it has promised a higher ballot.',
    workload: 'serial',
    file: RULES,
    find: '|| mustRefuseBallot(state, incoming.accepted, watermark))',
    replace: ')',
  },
  {
    name: 'fast-read-of-one',
    why: 'A serial read is answered from one acceptor, whatever the others say.',
    workload: 'serial',
    file: STATES,
    find: 'state.isVote && isFirmState(state) && compareBallots(state.accepted, first.accepted) === 0',
    replace: 'isFirmState(first)',
  },
  {
    name: 'expired-value-answered',
    why: 'A serial read returns an expired value until it is deleted.',
    workload: 'serial-expiry',
    file: STATES,
    find: 'state.expiresAtMs <= wallMs ? undefined : state',
    replace: 'false ? undefined : state',
  },
  {
    name: 'forgotten-id-applied-again',
    why: 'An operation whose id the key has forgotten is treated as new.',
    workload: 'serial-forgetting',
    file: APPLY,
    find: 'if (mayBeAppliedAndForgotten(head, operation))',
    replace: 'if (false)',
  },
  {
    name: 'late-first-copy-applied-again',
    why: 'A key does not record that a retry was applied, so it later applies the delayed first attempt too.',
    workload: 'serial-forgetting',
    file: APPLY,
    find: 'operation.isElsewhere ? SerialVerdict.repeated : SerialVerdict.applied',
    replace: 'SerialVerdict.applied',
  },
  {
    name: 'refusal-of-a-copy-is-definite',
    why: 'A node that refuses a retry reports it as not applied, although an earlier attempt may have been.',
    workload: 'serial',
    file: COORDINATOR,
    find: "isWrite && (isSent || isRepeated) ? 'unknown' : 'not-applied'",
    replace: "'not-applied'",
  },
  {
    name: 'failed-comparison-not-kept',
    why: 'A delayed first attempt is evaluated again after the comparison of its retry has failed.',
    workload: 'serial',
    file: APPLY,
    find: 'if (operation.sequence === 0 || !operation.isElsewhere)',
    replace: 'if (true)',
  },
  {
    name: 'change-tells-another-attempt',
    why: 'A change decided by another node returns the result of the last proposal instead of the decided one.',
    workload: 'serial',
    file: APPLY,
    find: 'result.copyFrom(earlier.result);',
    replace: 'result.copyFrom(proposed.at(-1).result);',
  },
  {
    name: 'change-tells-what-is-there-now',
    why: 'A retry of an applied change returns the current value as the previous one.',
    workload: 'serial',
    file: APPLY,
    find: 'change.returns === Returns.after && counter === head.stampCounter && node === head.stampNode',
    replace: 'change.returns === Returns.after || change.returns === Returns.before',
  },
  {
    name: 'restart-count-missing-from-ballots',
    why: 'Ballot counters begin again after each restart, and ballots omit the restart count.',
    workload: 'serial',
    file: KEY,
    find: '{ counter: lamport.next(this.#preemptedBy + lead), node: self, generation }',
    replace:
      '{ counter: this.#context.counted = Math.max(this.#context.counted ?? 0, this.#preemptedBy) + 1, node: self, generation: 0 }',
    also: [
      {
        file: 'dist/src/serial/proposer.js',
        find: 'head.promisedGeneration = generation;',
        replace: 'head.promisedGeneration = 0;',
      },
    ],
  },
  {
    name: 'streamed-state-is-a-vote',
    why: 'A joining replica counts transferred state as its own vote, even below its promise.',
    workload: 'serial-moves',
    file: RULES,
    find: 'isVote: false, promised: isHigher',
    replace: 'isVote: (isIncomingNewer ? incoming : state).accepted.counter !== 0, promised: isHigher',
  },
  {
    name: 'streamed-state-below-a-promise-dropped',
    why: 'A joining replica drops transferred state whose ballot is below its promise.',
    workload: 'serial-moves',
    file: RULES,
    find: 'const isHigher = compareBallots(incoming.promised, state.promised) > 0;',
    replace:
      'const isHigher = compareBallots(incoming.promised, state.promised) > 0; isIncomingNewer &&= compareBallots(incoming.accepted, state.promised) > 0 || incoming.accepted.counter === 0;',
  },
  {
    name: 'promise-of-a-repeated-accept-forgotten',
    why: 'A repeated Accept is acknowledged without storing the promise that it carries.',
    workload: 'serial-detours',
    file: RULES,
    find: 'return compareBallots(proposal.promised, state.promised) > 0',
    replace: 'return false',
  },
  {
    name: 'lagging-owner-not-settled',
    why: 'A replica whose promise blocks the state that the others accepted stays stale until the next write.',
    workload: 'serial-detours',
    file: 'dist/src/serial/settler.js',
    find: 'of store.lagging.all()',
    replace: 'of []',
  },
  {
    name: 'promises-forgotten-by-the-same-node',
    why: 'A diskless node keeps its identity across a restart, and may break the promises that it forgot.',
    workload: 'memory',
    file: 'dist/src/node/recovery.js',
    find: 'const identity = loadIdentityForRun(disk, random, options.part);',
    replace:
      "const identity = loadIdentityForRun(disk, random, options.part);\n    if (disk === undefined) {\n      const digit = options.config.node.listen.host.slice(-1);\n      Object.assign(identity, { uuid: '00000000-0000-4000-8000-00000000000' + digit });\n    }",
  },
];
