import { useEffect, useRef, useState } from 'preact/hooks';
import { ApiFailure, call, messageOf, withQuery } from './api.js';
import type { Report } from './report.js';

/** A request that is repeated with the cursor of its answer, if that has one, and whose answers have numbers that add up. */
export interface Steps<Tally> {
  readonly path: string;
  /** Its fields name those numbers. */
  readonly nothing: Tally;
}

type Counts = Readonly<Record<string, number>>;

const PAUSE_MS_MIN = 1000;
/** A count is repeated after this many times as long as it took. */
const PAUSE_FACTOR = 3;

/** Returns the sums, and whether it has come to the end before `isStopped`. */
async function walk<Tally extends Counts>(
  method: string,
  { path, nothing }: Steps<Tally>,
  isStopped: () => boolean,
  onProgress: (tally: Tally) => void,
): Promise<{ readonly tally: Tally; readonly isWhole: boolean }> {
  let tally = nothing;
  let cursor: string | null | undefined;
  do {
    const step = await call<Tally & { cursor?: string | null }>(method, withQuery(path, { cursor }));
    tally = Object.fromEntries(Object.entries(tally).map(([name, sum]) => [name, sum + (step[name] ?? 0)])) as Tally;
    cursor = step.cursor ?? null;
    onProgress(tally);
  } while (cursor !== null && !isStopped());
  return { tally, isWhole: cursor === null };
}

function useIsGone(): () => boolean {
  const isGone = useRef(false);
  useEffect(
    () => () => {
      isGone.current = true;
    },
    [],
  );
  return () => isGone.current;
}

/** Counts again and again. `answer` is the latest whole count, and `soFar` is that in progress. */
export function useLiveCount<Tally extends Counts>(
  steps: Steps<Tally>,
): Pick<Report<Tally>, 'answer' | 'problem'> & { readonly soFar: Tally } {
  const [answer, setAnswer] = useState<Tally>();
  const [soFar, setSoFar] = useState(steps.nothing);
  const [problem, setProblem] = useState('');
  const isGone = useIsGone();
  useEffect(() => {
    const count = async (): Promise<void> => {
      if (isGone()) return;
      const beganMs = performance.now();
      try {
        setAnswer((await walk('GET', steps, isGone, setSoFar)).tally);
        setProblem('');
        setTimeout(count, Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * (performance.now() - beganMs)));
      } catch (error) {
        setProblem(messageOf(error));
        setTimeout(count, PAUSE_MS_MIN);
      }
    };
    void count();
  }, []);
  return { answer, problem, soFar };
}

/** A deletion that stops once its dialog has closed. `describe` says in a sentence what some steps have done. */
export function useStepwiseDeletion<Tally extends Counts>(
  steps: Steps<Tally>,
  describe: (tally: Tally) => string,
): { readonly progress: string | undefined; readonly work: () => Promise<string> } {
  const [progress, setProgress] = useState<string>();
  const isGone = useIsGone();
  const work = async (): Promise<string> => {
    let done: string | undefined;
    try {
      const { tally, isWhole } = await walk('DELETE', steps, isGone, (soFar) => {
        done = describe(soFar);
        setProgress(done);
      });
      return isWhole ? describe(tally) : `${describe(tally)} You have stopped it, and the rest stays.`;
    } catch (error) {
      throw done === undefined
        ? error
        : new ApiFailure(0, `${done} A further step has failed: ${messageOf(error)}`, 'unknown');
    } finally {
      setProgress(undefined);
    }
  };
  return { progress, work };
}
