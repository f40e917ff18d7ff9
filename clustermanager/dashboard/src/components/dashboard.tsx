import { useEffect, useMemo, useState } from 'preact/hooks';
import { call } from '../api.js';
import { ApplicationPage } from '../application/application-page.js';
import type { Applications, Cluster, ClusterEvent, NodeDocument, Ring, Sample } from '../documents.js';
import { JobsView } from '../jobs/jobs-view.js';
import { follow } from '../live.js';
import { nodeColors } from '../node-colors.js';
import { useIsAdmin } from '../role.js';
import { type Route, useRoute } from '../route.js';
import type { Theme } from '../theme.js';
import { ActivityView } from './activity-view.js';
import { ApplicationsView } from './applications-view.js';
import { Banner, StaleNotice } from './banner.js';
import { ClusterView } from './cluster-view.js';
import { ConnectionsView } from './connections-view.js';
import { KnownApplications } from './database-label.js';
import { DatabasesView } from './databases.js';
import { KeysView } from './keys-view.js';
import { MemoryView } from './memory-view.js';
import { NodePage } from './node-page.js';
import { NodeColors } from './node-swatch.js';
import { SlowView } from './slow-view.js';
import { TopBar } from './top-bar.js';
import { UnderWay } from './under-way.js';
import { ViewTabs } from './view-tabs.js';

const SAMPLES_MAX = 300;
const EVENTS_SHOWN = 200;

export interface DashboardProps {
  readonly theme: Theme;
  readonly onTheme: () => void;
  readonly onLogout: () => void;
}

/** The cluster at a glance. */
export function Dashboard({ theme, onTheme, onLogout }: DashboardProps) {
  const [cluster, setCluster] = useState<Cluster>();
  const [nodes, setNodes] = useState<readonly NodeDocument[]>([]);
  const [samples, setSamples] = useState<readonly Sample[]>([]);
  const [events, setEvents] = useState<readonly ClusterEvent[]>([]);
  const [applications, setApplications] = useState<Applications['applications']>([]);
  const [ring, setRing] = useState<Ring>();
  const [isUp, setIsUp] = useState(true);
  const route = useRoute();

  useEffect(() => {
    return follow({
      onConnection: setIsUp,
      onEvents: (fresh, isAll) =>
        setEvents((known) =>
          [...fresh]
            .reverse()
            .concat(isAll ? [] : known)
            .slice(0, EVENTS_SHOWN),
        ),
      onState: (now, all, sample) => {
        setCluster(now);
        setNodes(all);
        if (sample !== null) setSamples((known) => withSample(known, sample));
      },
    });
  }, []);

  useEffect(() => {
    if (!isUp) return;
    call<{ samples: Sample[] }>('GET', '/metrics/summary').then(
      ({ samples: past }) => setSamples(past),
      () => {},
    );
  }, [isUp]);

  const epoch = cluster?.epoch ?? 0;
  useEffect(() => {
    if (epoch === 0 || !isUp) return;
    call<Ring>('GET', '/ring').then(setRing, () => {});
    call<Applications>('GET', '/applications').then(
      (answer) => setApplications(answer.applications),
      () => {},
    );
  }, [epoch, isUp]);

  const colors = useMemo(() => nodeColors(nodes), [nodes]);
  return (
    <NodeColors.Provider value={colors}>
      <KnownApplications.Provider value={applications}>
        <div class="page">
          <TopBar
            cluster={cluster}
            isUp={isUp}
            hasEpoch={route.view !== 'application'}
            theme={theme}
            onTheme={onTheme}
            onLogout={onLogout}
          />
          <main>
            {route.view === 'application' ? null : <ViewTabs view={route.view} />}
            {isUp ? null : <StaleNotice atMs={cluster?.atMs} />}
            {isUp && cluster && route.view === 'cluster' ? <Banner cluster={cluster} /> : null}
            {cluster && <UnderWay cluster={cluster} />}
            {route.view === 'cluster' ? (
              <ClusterView {...{ cluster, isUp, nodes, ring, samples, events, theme }} />
            ) : route.view === 'application' ? (
              <ApplicationPage key={route.name} route={route} theme={theme} />
            ) : route.view === 'node' ? (
              <NodePage name={route.node} nodes={nodes} samples={samples} events={events} theme={theme} />
            ) : (
              <InspectionView route={route} cluster={cluster} />
            )}
          </main>
        </div>
      </KnownApplications.Provider>
    </NodeColors.Provider>
  );
}

/** The views of keys and clients. */
function InspectionView({ route, cluster }: { readonly route: Route; readonly cluster: Cluster | undefined }) {
  const isAdmin = useIsAdmin();
  if (route.view === 'applications') return <ApplicationsView />;
  if (route.view === 'databases') return <DatabasesView />;
  if (route.view === 'memory') return <MemoryView filter={route} />;
  if (route.view === 'jobs') return <JobsView route={route} />;
  if (route.view === 'activity') return <ActivityView />;
  if (route.view === 'slow') return <SlowView />;
  if (route.view === 'connections') return <ConnectionsView />;
  if (!isAdmin) return <p class="card">A viewer sees no values. Log in with an admin key to open this page.</p>;
  return route.view === 'keys' ? <KeysView route={route} cluster={cluster} /> : null;
}

function withSample(known: readonly Sample[], sample: Sample): readonly Sample[] {
  if (known.at(-1)?.atMs === sample.atMs) return known;
  return [...known, sample].slice(-SAMPLES_MAX);
}
