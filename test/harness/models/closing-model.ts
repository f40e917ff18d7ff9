import type { Model } from './explore.js';

/** A rule of docs/design/serial-keys.md#purging that the model can leave out. */
export type Flaw = 'closes-no-ballot' | 'forgets-more-than-named';

/** The sequence number of the operation that has deleted the key. */
const DELETION = 1;
const SEQUENCES = [DELETION - 1, DELETION];

interface Replica {
  /** `deleted` is the decided serial state, whose promise lets the first replica propose without Prepare. */
  holds: 'deleted' | 'proposal' | 'nothing' | 'plain';
  /** Its answer in the running survey. */
  digest?: string | undefined;
}

interface State {
  replicas: Replica[];
  isClosed: boolean;
  /** `named` is the bound in the survey, and `wished` the highest sequence that a replica would forget. */
  survey?: { named: number; wished: number } | undefined;
  /** The highest sequence that an agreed purge forgets. Its commit may reach each replica at any time. */
  forgotten: number;
}

type Step = readonly [what: string, change: (state: State) => unknown];

/**
 * A deleted serial key, with purges, a plain write, and a proposal in the promised ballot. A later round ranks the proposal
 * above the plain write, so no majority may acknowledge that write while a replica holds the proposal.
 */
export function closingModel(flaw?: Flaw): Model {
  const texts: string[] = [];
  const numbers = new Map<string, number>();
  const numberOf = (state: State): number => {
    const text = JSON.stringify(state);
    return numbers.getOrInsertComputed(text, () => texts.push(text) - 1);
  };
  // The last replica may have missed the key's whole life.
  const first = (['deleted', 'nothing'] as const).map((holds) =>
    numberOf({ replicas: [{ holds: 'deleted' }, { holds: 'deleted' }, { holds }], isClosed: false, forgotten: 0 }),
  );
  return {
    first,
    next(from, step) {
      for (const [what, change] of stepsOf(JSON.parse(texts[from]), flaw)) {
        const state = JSON.parse(texts[from]);
        change(state);
        step(numberOf(state), what);
      }
    },
    broken(number) {
      const held = (JSON.parse(texts[number]) as State).replicas.map(({ holds }) => holds);
      const isAcknowledged = held.filter((holds) => holds === 'plain').length > held.length / 2;
      return isAcknowledged && held.includes('proposal') ? 'a proposal outranks an acknowledged write' : undefined;
    },
  };
}

function* stepsOf({ replicas, isClosed, survey, forgotten }: State, flaw?: Flaw): Generator<Step> {
  const stores = (at: number, holds: Replica['holds']): Step => [
    `${at} holds ${holds}`,
    (state) => Object.assign(state.replicas[at], { holds }),
  ];
  for (const named of SEQUENCES) yield [`a survey names ${named}`, (state) => beginSurvey(state, named)];
  for (const [at, { holds, digest }] of replicas.entries()) {
    if (holds === 'deleted' && (at === 0 ? !isClosed : replicas[0].holds === 'proposal')) yield stores(at, 'proposal');
    if (holds === 'deleted' && forgotten >= DELETION) yield stores(at, 'nothing');
    if (holds === 'nothing') yield stores(at, 'plain');
    if (survey !== undefined && digest === undefined)
      for (const wished of SEQUENCES)
        yield [`${at} would forget ${wished}`, (state) => answer(state, at, wished, flaw)];
  }
}

function beginSurvey(state: State, named: number): void {
  state.survey = { named, wished: 0 };
  state.replicas = state.replicas.map(({ holds }) => ({ holds }));
}

function answer(state: State, at: number, wished: number, flaw?: Flaw): void {
  const { replicas, survey } = state;
  if (survey === undefined) return;
  if (at === 0 && survey.named >= DELETION && flaw !== 'closes-no-ballot') state.isClosed = true;
  // Only the deletion is older than the survey's counter.
  replicas[at].digest = replicas[at].holds === 'deleted' ? 'deleted' : '';
  survey.wished = Math.max(survey.wished, wished);
  if (replicas.some(({ digest }) => digest !== 'deleted')) return;
  const agreed = flaw === 'forgets-more-than-named' ? survey.wished : Math.min(survey.wished, survey.named);
  state.forgotten = Math.max(state.forgotten, agreed);
}
