import { useEffect, useState } from 'preact/hooks';
import { KeyReplicas } from '../components/key-replicas.js';
import { Problem } from '../components/problem.js';
import type { Explanation } from '../documents.js';
import { useReport } from '../report.js';
import { pathOfKey, type Store } from './store.js';

interface KeyExplanationProps {
  readonly store: Store;
  readonly name: string;
  /** The replicas are asked again whenever this changes. */
  readonly version: unknown;
}

/** What each replica of a key holds, and why one of them wins. They are asked only while it is open. */
export function KeyExplanation(props: KeyExplanationProps) {
  const [isOpen, setIsOpen] = useState(false);
  return (
    <details class="explanation" onToggle={(event) => setIsOpen(event.currentTarget.open)}>
      <summary>Explain</summary>
      {isOpen ? <Replicas {...props} /> : null}
    </details>
  );
}

function Replicas({ store, name, version }: KeyExplanationProps) {
  const { answer, problem, reload } = useReport<Explanation>(pathOfKey(store, name));
  const [first] = useState(version);
  useEffect(() => void (version !== first && reload()), [version]);
  if (problem !== '') return <Problem text={problem} />;
  if (answer === undefined) return <p class="muted">Asking its replicas…</p>;
  return (
    <>
      <p class="why">{answer.why}</p>
      <KeyReplicas found={answer} />
    </>
  );
}
