import type { Explanation } from '../documents.js';
import { addressOf } from '../route.js';
import { NodeSwatch } from './node-swatch.js';

const HOLDS = { newest: 'newest', older: 'older', nothing: 'nothing', 'no-answer': 'no answer' } as const;
const TONES = { newest: 'good', older: 'warning', nothing: 'info', 'no-answer': 'critical' } as const;
const BALLOT = 'A Paxos ballot: its counter, its node, and the number of the start of that node';

type Replica = Explanation['replicas'][0];
type Ballot = NonNullable<Replica['consensus']>['promised'];

/** The version on each replica of a key and, for a serial key, its promised and accepted ballots. */
export function KeyReplicas({ found }: { readonly found: Explanation }) {
  return (
    <div class="scrolls">
      <table class="replicas">
        <caption>
          Partition {found.partition}, hash {found.hash.toString(16).padStart(8, '0')}, epoch {found.epoch}
          {found.isSerial ? ', a serial key' : ''}
        </caption>
        <thead>
          <tr>
            <th scope="col">Replica</th>
            <th scope="col">Holds</th>
            {found.isSerial ? (
              <>
                <th scope="col" class="number" title={BALLOT}>
                  Accepted
                </th>
                <th scope="col" class="number" title={BALLOT}>
                  Promised
                </th>
              </>
            ) : (
              <th scope="col" class="number">
                Stamp
              </th>
            )}
          </tr>
        </thead>
        <tbody>
          {found.replicas.map((replica) => (
            <tr key={replica.node}>
              <th scope="row">
                <NodeSwatch number={replica.node} />
                <a href={addressOf({ view: 'node', node: String(replica.node) })}>node {replica.node}</a>
              </th>
              <td>
                <span class={`chip ${TONES[replica.holds]}`}>{HOLDS[replica.holds]}</span>
                {replica.holds === 'newest' && replica.found === false ? <small>deleted</small> : null}
                {replica.consensus?.isVote === false ? <small>no vote</small> : null}
              </td>
              {found.isSerial ? <Consensus replica={replica} /> : <td class="number">{stampText(replica)}</td>}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Consensus({ replica: { consensus } }: { readonly replica: Replica }) {
  return (
    <>
      <td class="number">{ballotText(consensus?.accepted)}</td>
      <td class="number">{ballotText(consensus?.promised)}</td>
    </>
  );
}

function ballotText(ballot: Ballot | null | undefined): string {
  return ballot == null || ballot.counter === 0 ? '–' : `${ballot.counter}/${ballot.node}/${ballot.generation}`;
}

function stampText({ stamp }: Replica): string {
  return stamp === undefined || stamp.counter === 0 ? '–' : `${stamp.counter} by node ${stamp.node}`;
}
