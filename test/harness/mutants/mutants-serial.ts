import type { Mutant } from './mutants.js';

const ACCEPTOR = 'dist/src/serial/acceptor.js';
const RULES = 'dist/src/model/acceptor-rules.js';
const APPLY = 'dist/src/serial/apply.js';
const KEY = 'dist/src/serial/round-driver.js';
const STATES = 'dist/src/serial/quorum-states.js';
const COORDINATOR = 'dist/src/serial/coordinator.js';

/** Planted in the rounds of serial keys, and where plain operations meet them. */
export const SERIAL_MUTANTS: readonly Mutant[] = [
  {
    name: 'promise-not-synced',
    why: 'An acceptor answers a promise before it is on its disk.',
    workload: 'serial',
    file: ACCEPTOR,
    find: 'this.#whenSynced(() => answer(watermark.serial === undefined ? told : { ...told, floor: watermark }));',
    replace: 'answer(watermark.serial === undefined ? told : { ...told, watermark });',
  },
  {
    name: 'acceptance-not-synced',
    why: 'An acceptor answers an Accept before it is on its disk.',
    workload: 'serial',
    file: ACCEPTOR,
    find: "this.#whenSynced(() => answer({ kind: 'accepted' }));",
    replace: "answer({ kind: 'accepted' });",
  },
  {
    name: 'accepted-value-forgotten',
    why: 'A proposer takes the state of the lowest ballot that was accepted, not of the highest.',
    workload: 'serial',
    file: RULES,
    find: 'isFirmState(one) && (ballots > 0 ||',
    replace: 'isFirmState(one) && (ballots < 0 ||',
  },
  {
    name: 'ballot-used-twice',
    why: 'Ballots count up from the one that was in the way, not by the Lamport clock, so two rounds can get the same.',
    workload: 'serial',
    file: KEY,
    find: 'counter: lamport.next(this.#outbid),',
    replace: 'counter: this.#outbid + 1,',
  },
  {
    name: 'plain-write-not-fenced',
    why: 'A replica that has promised, and accepted nothing, takes plain versions.',
    workload: 'serial',
    file: 'dist/src/storage/index/key-directory.js',
    find: 'if (isConsensus(heldKind)) {',
    replace: 'if (isConsensus(heldKind) && heldCounter !== 0) {',
  },
  {
    name: 'adoption-ignores-the-newest-plain',
    why: 'The first round of a key takes over the oldest plain version of its majority.',
    workload: 'serial',
    file: STATES,
    find: '(outranks(state, best) ? state : best)',
    replace:
      '((state.accepted.counter + best.accepted.counter === 0 ? outranks(best, state) : outranks(state, best)) ? state : best)',
  },
  {
    name: 'adopted-version-without-its-id',
    why: 'A plain version that a round takes over is not remembered as an operation that was applied.',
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
    why: 'A copy of another acceptor is taken although a higher ballot was promised.',
    workload: 'serial',
    file: RULES,
    find: '|| refuses(state, copy.accepted, watermark))',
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
    why: 'A serial read answers a value that has expired, until somebody has it deleted.',
    workload: 'serial-expiry',
    file: STATES,
    find: 'state.expiresAtMs <= wallMs ? undefined : state',
    replace: 'false ? undefined : state',
  },
  {
    name: 'forgotten-id-applied-again',
    why: 'An operation whose id the key has forgotten counts as one that it never saw.',
    workload: 'serial-forgetting',
    file: APPLY,
    find: 'if (isForgotten(head, operation))',
    replace: 'if (false)',
  },
  {
    name: 'late-first-copy-applied-again',
    why: 'A state does not note that a repeated copy was applied, and takes the first one once it has forgotten that.',
    workload: 'serial-forgetting',
    file: APPLY,
    find: 'operation.isElsewhere ? SerialVerdict.repeated : SerialVerdict.applied',
    replace: 'SerialVerdict.applied',
  },
  {
    name: 'refusal-of-a-copy-is-definite',
    why: 'A node that refuses a repeated copy says that the operation had no effect, although an earlier copy may have.',
    workload: 'serial',
    file: COORDINATOR,
    find: "isWrite && (isSent || isRepeated) ? 'unknown' : 'not-applied'",
    replace: "'not-applied'",
  },
  {
    name: 'failed-comparison-not-kept',
    why: 'A late first copy compares anew after a repeated one has compared in vain.',
    workload: 'serial',
    file: APPLY,
    find: 'if (operation.sequence === 0 || !operation.isElsewhere)',
    replace: 'if (true)',
  },
  {
    name: 'change-tells-another-attempt',
    why: 'A change that another node has decided is answered with what the last proposal found, not the decided one.',
    workload: 'serial',
    file: APPLY,
    find: 'result.copyFrom(earlier.result);',
    replace: 'result.copyFrom(proposed.at(-1).result);',
  },
  {
    name: 'change-tells-what-is-there-now',
    why: 'A change that was made before is answered with what the key holds now, as if that had been there before.',
    workload: 'serial',
    file: APPLY,
    find: 'change.returns === Returns.after && counter === head.stampCounter && node === head.stampNode',
    replace: 'change.returns === Returns.after || change.returns === Returns.before',
  },
  {
    name: 'restart-count-missing-from-ballots',
    why: 'Ballots count up anew in each run of a node, and do not say which run it is.',
    workload: 'serial',
    file: KEY,
    find: '{ counter: lamport.next(this.#outbid), node: self, generation }',
    replace:
      '{ counter: this.#context.counted = Math.max(this.#context.counted ?? 0, this.#outbid) + 1, node: self, generation: 0 }',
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
    why: 'A joining replica counts what was streamed to it as accepted by itself, and below its promise.',
    workload: 'serial-moves',
    file: RULES,
    find: 'isVote: false, promised: isHigher',
    replace: 'isVote: (isCopyNewer ? copy : state).accepted.counter !== 0, promised: isHigher',
  },
  {
    name: 'streamed-state-below-a-promise-dropped',
    why: 'A joining replica that has promised drops what is streamed to it and lies below.',
    workload: 'serial-moves',
    file: RULES,
    find: 'const isHigher = compareBallots(copy.promised, state.promised) > 0;',
    replace:
      'const isHigher = compareBallots(copy.promised, state.promised) > 0; isCopyNewer &&= compareBallots(copy.accepted, state.promised) > 0 || copy.accepted.counter === 0;',
  },
  {
    name: 'promise-of-a-repeated-accept-forgotten',
    why: 'An Accept of what was accepted already is answered without keeping the promise that goes with it.',
    workload: 'serial-detours',
    file: RULES,
    find: 'return compareBallots(proposal.promised, state.promised) > 0',
    replace: 'return false',
  },
  {
    name: 'lagging-owner-not-settled',
    why: 'A replica whose promise keeps out what the others have accepted stays behind until somebody writes the key.',
    workload: 'serial-detours',
    file: 'dist/src/serial/settler.js',
    find: 'of store.lagging.all()',
    replace: 'of []',
  },
  {
    name: 'promises-forgotten-by-the-same-node',
    why: 'A node that keeps nothing on disk is the same node after a restart, and may promise what it had ruled out.',
    workload: 'memory',
    file: 'dist/src/node/recovery.js',
    find: 'const identity = takeIdentity(disk, random, options.part);',
    replace: `const identity = takeIdentity(disk, random, options.part);
    if (disk === undefined) {
      const digit = options.config.node.listen.host.slice(-1);
      Object.assign(identity, { uuid: '00000000-0000-4000-8000-00000000000' + digit });
    }`,
  },
];
