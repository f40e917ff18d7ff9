import type { ComponentChildren } from 'preact';
import type { Report } from '../report.js';
import { Problem } from './problem.js';

export interface CardProps {
  readonly title: string;
  /** Controls beside the title. */
  readonly tools?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Card({ title, tools, children }: CardProps) {
  return (
    <section class="card" aria-label={title}>
      <div class="card-head">
        <h2>{title}</h2>
        {tools}
      </div>
      {children}
    </section>
  );
}

type NodeReport = Report<{ readonly missing: readonly { readonly node: number; readonly reason: string }[] }>;

/** Says that a report of all nodes is awaited, has failed, or lacks some nodes. */
export function ReportState({ report: { answer, problem } }: { readonly report: NodeReport }) {
  return (
    <>
      <Problem text={problem} />
      {answer === undefined && problem === '' ? <p class="muted">Asking the nodes…</p> : null}
      {answer?.missing.map(({ node, reason }) => (
        <p key={node} class="warning">
          Node {node} is left out: {reason}
        </p>
      ))}
    </>
  );
}

export interface PauseProps {
  readonly isPaused: boolean;
  readonly onChange: (isPaused: boolean) => void;
}

/** Lets the user stop the updates of a table, to read or copy from it. */
export function Pause({ isPaused, onChange }: PauseProps) {
  return (
    <label class="check pause">
      <input type="checkbox" checked={!isPaused} onChange={(event) => onChange(!event.currentTarget.checked)} />
      Live
    </label>
  );
}
