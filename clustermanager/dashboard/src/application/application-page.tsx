import { ConnectionsView } from '../components/connections-view.js';
import { Bar } from '../components/data-table.js';
import { Problem } from '../components/problem.js';
import { Tile } from '../components/tiles.js';
import type { Activity, Application, Applications, Connections, Databases } from '../documents.js';
import { showBytes, showCount, showRate, showSeconds, showShare } from '../format.js';
import { JobsView } from '../jobs/jobs-view.js';
import { LIMIT_TONES } from '../limits.js';
import { type Report, useReport } from '../report.js';
import { useCanEdit, useOwnApplication } from '../role.js';
import { APPLICATION_TABS, type ApplicationRoute, addressOf } from '../route.js';
import type { Theme } from '../theme.js';
import { ActivityTab, useLoadHistory } from './activity-tab.js';
import { CountersTab } from './counters-tab.js';
import { KeysTab } from './keys-tab.js';
import { LocksTab } from './locks-tab.js';
import { Tabs } from './parts.js';

const REFRESH_MS = 1000;
const CONNECTIONS_REFRESH_MS = 3000;
const LIMIT_NOTICES = {
  near: 'is near its memory limit, and will refuse',
  reached: 'has reached its memory limit, and refuses',
};

interface PageProps {
  readonly route: ApplicationRoute;
  readonly theme: Theme;
}

/** All that one application has and does, by the names that its programs use. */
export function ApplicationPage({ route, theme }: PageProps) {
  const { answer, problem } = useReport<Applications>('/applications', REFRESH_MS);
  const application = answer?.applications.find(({ name }) => name === route.name);
  return (
    <>
      <div class="application-head">
        {useOwnApplication() === undefined && (
          <>
            <a class="link" href={addressOf({ view: 'applications' })}>
              Applications
            </a>
            <span class="muted">/</span>
          </>
        )}
        <h1>{route.name}</h1>
        {application && (
          <span class={`chip ${application.state === 'active' ? 'good' : 'warning'}`}>{application.state}</span>
        )}
      </div>
      <Problem text={problem} />
      {application !== undefined ? (
        <Page route={route} theme={theme} application={application} />
      ) : (
        answer && <p class="card">The cluster has no application of this name.</p>
      )}
    </>
  );
}

function Page({ route, theme, application }: PageProps & { readonly application: Application }) {
  const { name, limitState } = application;
  const activity = useReport<Activity>(`/activity?application=${name}`, REFRESH_MS);
  const history = useLoadHistory(activity.answer);
  const databases = useReport<Databases>('/databases', REFRESH_MS).answer?.databases.filter(
    (one) => one.application === name,
  );
  const tabs = useCanEdit() ? APPLICATION_TABS : (['activity', 'jobs', 'connections'] as const);
  const isOwn = useOwnApplication() !== undefined;
  const tab = tabs.find((one) => one === route.tab) ?? tabs[0];
  return (
    <>
      {limitState === undefined ? null : (
        <p class={`notice ${LIMIT_TONES[limitState]}`} role="status">
          <span class="notice-text">
            {name} {LIMIT_NOTICES[limitState]} writes that do not fit. Delete data, or{' '}
            {isOwn ? (
              'ask an administrator for a higher limit'
            ) : (
              <a class="link" href={addressOf({ view: 'applications' })}>
                raise the limit
              </a>
            )}
            .
          </span>
        </p>
      )}
      <Figures application={application} activity={activity} />
      <Tabs label={`Views of ${name}`} route={route} tabs={tabs} current={tab} />
      {tab === 'keys' && databases && (
        <KeysTab route={route} application={application} databases={databases} usedBytes={application.usedBytes} />
      )}
      {tab === 'counters' && <CountersTab route={route} />}
      {tab === 'locks' && <LocksTab route={route} />}
      {tab === 'jobs' && <JobsView route={route} />}
      {tab === 'activity' && <ActivityTab name={name} report={activity} history={history} theme={theme} />}
      {tab === 'connections' && <ConnectionsView application={name} />}
    </>
  );
}

function Figures({
  application,
  activity,
}: {
  readonly application: Application;
  readonly activity: Report<Activity>;
}) {
  const { name, usedBytes, limitBytes, limitState, eviction } = application;
  const connections = useReport<Connections>(`/connections?application=${name}`, CONNECTIONS_REFRESH_MS);
  const open = connections.answer?.connections ?? [];
  const ofRedis = open.filter(({ protocol }) => protocol === 'redis').length;
  const {
    operationsPerSecond = 0,
    writesPerSecond = 0,
    averageMs = 0,
    errorsPerSecond = 0,
    errors = [],
  } = activity.answer?.clients[0] ?? {};
  const tone = limitState && LIMIT_TONES[limitState];
  return (
    <section class="tiles" aria-label={`Figures of ${name}`}>
      <Tile
        label="Memory"
        unknown={undefined}
        value={showBytes(usedBytes)}
        tone={tone}
        note={`${showShare(usedBytes / limitBytes)} of ${showBytes(limitBytes)}${eviction === 'noeviction' ? '' : `, ${eviction}`}`}
      >
        <Bar share={Math.min(1, usedBytes / limitBytes)} tone={tone} />
      </Tile>
      <Tile
        label="Operations / s"
        unknown={whyUnknown(activity)}
        value={showRate(operationsPerSecond)}
        note={
          operationsPerSecond === 0
            ? 'none in the last seconds'
            : `${showRate(writesPerSecond)} writes, mean ${showSeconds(averageMs / 1000)}`
        }
      />
      <Tile
        label="Errors / s"
        unknown={whyUnknown(activity)}
        value={showRate(errorsPerSecond)}
        tone={errors.length > 0 ? 'warning' : undefined}
        note={errors.map((error) => error.name).join(', ') || 'none in the last seconds'}
      />
      <Tile
        label="Connections"
        unknown={whyUnknown(connections)}
        value={showCount(open.length)}
        note={`${open.length - ofRedis} MemDB, ${ofRedis} Redis`}
      />
    </section>
  );
}

function whyUnknown({ answer, problem }: Report<unknown>): string | undefined {
  return problem !== '' ? 'no answer' : answer === undefined ? 'asking…' : undefined;
}
