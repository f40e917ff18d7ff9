import test from 'ava';
import { explore } from '../harness/models/explore.js';
import { ONCE_RULES, OnceModel, type OnceRules, type OnceTerms } from '../harness/models/once-model.js';

/** Whether these steps, in any of the ways in which they can be taken, break linearizability. */
function isBrokenBy(rules: OnceRules, terms: OnceTerms, steps: string): boolean {
  const model = new OnceModel(rules, terms);
  let states = [...model.first];
  for (const step of steps.split('; ')) {
    const next: number[] = [];
    for (const state of states)
      model.next(state, (to, what, first) => {
        if (what.replace('%', `${first}`) === step) next.push(to);
      });
    states = next;
  }
  return states.some((state) => model.broken(state) !== undefined);
}

const STAMPED = 'X begins; X is stamped in place 1';
const SEEN = `${STAMPED}; 1 stores X; 2 stores X; a read begins; the read asks 1; the read returns X`;
const Y_STAMPED = 'Y begins; Y is stamped in place 2';
const SEEN_AGAIN = 'a read begins; the read asks 0; the read returns X';
const STAMPED_AGAIN = `2 refuses X; X is stamped in place 3; 2 takes X; ${SEEN_AGAIN}`;
const THREE = { replicas: 3, nodeOfY: 2 };
const RESTARTING = { replicas: 3, nodeOfY: 1, restarts: true, promises: true };

const SCHEDULES: Record<keyof OnceRules, readonly [OnceTerms, string]> = {
  repeatsInRound: [
    { ...THREE, repeats: true },
    `${STAMPED}; the repeat begins; 1 takes X; ${Y_STAMPED}; 0 takes Y; the repeat is stamped in place 3; 0 takes the repeat; ${SEEN_AGAIN}`,
  ],
  hidesPending: [THREE, `${STAMPED}; 1 stores X; ${SEEN_AGAIN}; ${Y_STAMPED}; 1 takes Y; ${STAMPED_AGAIN}`],
  remembersStamps: [THREE, `${SEEN}; ${Y_STAMPED}; 1 takes Y; ${STAMPED_AGAIN}`],
  restampsUnseenOnly: [RESTARTING, `${SEEN}; the last replica restarts; ${Y_STAMPED}; 2 takes Y; ${STAMPED_AGAIN}`],
  resubmitsUnseenOnly: [
    RESTARTING,
    `${SEEN}; the last replica restarts; ${Y_STAMPED}; 2 takes Y; 1 promises; 2 promises; the key becomes serial; 2 refuses X; X goes to a round; X has its round; a read begins; the read returns X`,
  ],
  readsNeedHolders: [
    THREE,
    `${STAMPED}; a read begins; the read asks 1; 1 takes X; Y begins; Y is stamped in place 1; Y is given up; the read asks 2; the read returns Y; ${SEEN_AGAIN}`,
  ],
};

for (const [rule, [terms, steps]] of Object.entries(SCHEDULES))
  test(`the model of a plain key is not linearizable without the rule ${rule}`, (t) => {
    t.true(isBrokenBy({ ...ONCE_RULES, [rule]: false }, terms, steps));
    t.false(isBrokenBy(ONCE_RULES, terms, steps));
  });

test('a plain key is linearizable in every schedule in which one coordinator has two writes', (t) => {
  const { broken, trace } = explore(new OnceModel(ONCE_RULES, { replicas: 3, nodeOfY: 0 }));
  t.is(broken, undefined, trace.join('; '));
});
