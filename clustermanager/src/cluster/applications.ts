import { type ApplicationsReport, isRestoring, Removal, type WireApplication } from '@memdb/protocol';
import { isServing } from './health.js';
import type { NodeView } from './node-view.js';

/** The latest report of any node; of equally new ones, that of a node which serves. */
export function newestApplications(nodes: readonly NodeView[]): ApplicationsReport | undefined {
  const reports = [...nodes.filter(isServing), ...nodes].flatMap(({ status }) => status?.applications ?? []);
  return reports.sort((one, other) => other.revision - one.revision)[0];
}

/** Describes what changed between two reports, as messages for the event feed. */
export function describeApplicationChanges(
  before: ApplicationsReport | undefined,
  after: ApplicationsReport | undefined,
): string[] {
  if (before === undefined || after === undefined || after.revision <= before.revision) return [];
  const names = new Set([...before.all, ...after.all].map(({ name }) => name));
  return [...names].flatMap((name) => {
    const [was, is] = [before, after].map(({ all }) => all.find((application) => application.name === name));
    return changesOf(was, is).map((change) => `Application ${name} ${change}.`);
  });
}

function changesOf(was: WireApplication | undefined, is: WireApplication | undefined): string[] {
  const wasInUse = was?.removal === Removal.none;
  if (is === undefined) return ['was removed'];
  if (is.removal !== Removal.none) return wasInUse ? ['is being removed'] : [];
  if (isRestoring(is)) return wasInUse ? [] : ['is being restored'];
  if (!wasInUse) return ['was created'];
  if (isRestoring(was)) return ['was restored'];
  return [
    is.limitBytes !== was.limitBytes && `has a ${is.limitBytes > was.limitBytes ? 'higher' : 'lower'} memory limit`,
    is.count !== was.count && `has ${is.count > was.count ? 'more' : 'fewer'} databases`,
    is.eviction !== was.eviction && `has the eviction policy ${is.eviction}`,
    is.salts.some((salt) => !was.salts.includes(salt)) && 'has a new secret',
    was.salts.some((salt) => !is.salts.includes(salt)) && 'can no longer use its old secret',
  ].filter((change) => change !== false);
}
