import { useEffect, useState } from 'preact/hooks';
import { ApplicationPage } from '../application/application-page.js';
import type { Applications } from '../documents.js';
import { type ClusterSummary, follow } from '../live.js';
import { useReport } from '../report.js';
import { useRoute } from '../route.js';
import { StaleNotice } from './banner.js';
import type { DashboardProps } from './dashboard.js';
import { KnownApplications } from './database-label.js';
import { TopBar } from './top-bar.js';

const APPLICATION_REFRESH_MS = 10_000;

/** What the session of an application sees: the page of that application, whatever the link names. */
export function ApplicationDashboard({ name, theme, onTheme, onLogout }: DashboardProps & { readonly name: string }) {
  const [cluster, setCluster] = useState<ClusterSummary>();
  const [isUp, setIsUp] = useState(true);
  const applications = useReport<Applications>('/applications', APPLICATION_REFRESH_MS).answer?.applications;
  const route = useRoute();
  useEffect(() => follow({ onConnection: setIsUp, onSummary: setCluster }), []);
  return (
    <KnownApplications.Provider value={applications ?? []}>
      <div class="page">
        <TopBar cluster={cluster} isUp={isUp} hasEpoch={false} theme={theme} onTheme={onTheme} onLogout={onLogout} />
        <main>
          {isUp ? null : <StaleNotice atMs={cluster?.atMs} />}
          <ApplicationPage
            route={route.view === 'application' && route.name === name ? route : { view: 'application', name }}
            theme={theme}
          />
        </main>
      </div>
    </KnownApplications.Provider>
  );
}
