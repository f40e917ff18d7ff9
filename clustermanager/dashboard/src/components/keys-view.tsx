import { CountersTab } from '../application/counters-tab.js';
import { KeysTab } from '../application/keys-tab.js';
import { LocksTab } from '../application/locks-tab.js';
import { Tabs } from '../application/parts.js';
import type { Cluster, Databases } from '../documents.js';
import { useReport } from '../report.js';
import type { KeysRoute } from '../route.js';
import { Problem } from './problem.js';

const TABS = ['keys', 'counters', 'locks'] as const;
const REFRESH_MS = 1000;

/** The keys, counters and locks of the whole cluster, by their whole names. */
export function KeysView({ route, cluster }: { readonly route: KeysRoute; readonly cluster: Cluster | undefined }) {
  const { answer, problem } = useReport<Databases>('/databases', REFRESH_MS);
  const tab = TABS.find((one) => one === route.tab) ?? 'keys';
  return (
    <>
      <Tabs label="Kinds of data" route={route} tabs={TABS} current={tab} />
      <Problem text={problem} />
      {tab === 'keys' && answer && cluster && (
        <KeysTab
          route={route}
          application={undefined}
          databases={answer.databases}
          usedBytes={cluster.liveBytes / Math.max(1, cluster.replicas)}
        />
      )}
      {tab === 'counters' && <CountersTab route={route} />}
      {tab === 'locks' && <LocksTab route={route} />}
    </>
  );
}
