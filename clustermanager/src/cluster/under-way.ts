import { isRestoring, Removal, type WireApplication, type WireRequest } from '@memdb/protocol';
import type { z } from 'zod';
import type { underWaySchema } from '../requests/schemas.js';
import { newestApplications } from './applications.js';
import { isServing } from './health.js';
import { isUnresponsive } from './kill-node.js';
import { type NodeView, sentenceOf } from './node-view.js';
import { reconfigurationText } from './reconfiguration-text.js';
import type { Watcher } from './watcher.js';

type UnderWay = z.infer<typeof underWaySchema>;

/** What the cluster has been asked for and has not finished, apart from the pending reconfiguration. */
export function describeUnderWay({ topology, nodes }: Pick<Watcher, 'topology' | 'nodes'>): UnderWay[] {
  const isPending = topology?.pending !== undefined;
  const requests = queuedRequests(nodes).map((request) => ({
    text: `Requested: ${requestText(request)}.`,
    reason: whyQueued(request, isPending, nodes),
    // An abort drops the queue only if it finds no pending reconfiguration.
    canAbort: !isPending && request.kind !== 'join',
  }));
  const departures = nodes
    .filter(({ standing }) => standing === 'departing')
    .map(({ number }) => ({
      text: `Node ${number} is leaving.`,
      reason: whoIsAwaited(nodes) ?? 'It hands over its last writes.',
    }));
  const applications = (newestApplications(nodes)?.all ?? []).flatMap((one) => workOn(one, nodes) ?? []);
  const others = [...departures, ...applications].map((one) => ({ ...one, canAbort: false }));
  // Several nodes may have queued the same request.
  return [...new Map([...requests, ...others].map((one) => [one.text, one])).values()];
}

export function queuedRequests(nodes: readonly NodeView[]): WireRequest[] {
  return nodes.flatMap((node) => (isUnresponsive(node) ? [] : (node.status?.waiting ?? [])));
}

/** Names the nodes without which no reconfiguration goes on, and says what to do. */
export function whyBlocked(nodes: readonly NodeView[]): string | undefined {
  const [why] = nodes.flatMap((node) => (isUnresponsive(node) ? [] : (node.status?.changesBlockedBy ?? [])));
  return why === undefined ? undefined : sentenceOf(why);
}

export function whyStillRemoving({ name, removal }: WireApplication, nodes: readonly NodeView[]): string {
  const isEmpty =
    removal === Removal.empty || nodes.every(({ status }) => status?.applications?.emptied.includes(name));
  return (
    whoIsAwaited(nodes) ??
    (isEmpty ? 'Its data is deleted. Its name becomes free in about a minute.' : 'The nodes are deleting its data.')
  );
}

function workOn(application: WireApplication, nodes: readonly NodeView[]): Omit<UnderWay, 'canAbort'> | undefined {
  const { name, removal, shrinking } = application;
  if (removal !== Removal.none)
    return { text: `The application ${name} is being removed.`, reason: whyStillRemoving(application, nodes) };
  if (isRestoring(application))
    return { text: `The application ${name} is being restored.`, reason: 'It opens when its restore has ended.' };
  const reason = whoIsAwaited(nodes) ?? 'The nodes check that they are empty.';
  return shrinking && { text: `The application ${name} gives databases back.`, reason };
}

/** For work that needs every node. */
function whoIsAwaited(nodes: readonly NodeView[]): string | undefined {
  const away = nodes.filter((node) => !isServing(node) && node.standing !== 'joining');
  const names = new Intl.ListFormat('en').format(away.map(({ number }) => `node ${number}`));
  return away.length === 0 ? undefined : `It waits for ${names} to return or be removed.`;
}

function whyQueued({ kind }: WireRequest, isPending: boolean, nodes: readonly NodeView[]): string {
  const needsOnlyMajority = ['set', 'application', 'pause', 'resume', 'abort'].includes(kind);
  if (isPending && !needsOnlyMajority) return 'It begins when the reconfiguration in progress has ended.';
  if (kind === 'replace') return 'It waits for a new node: start one with an empty data directory.';
  return whyBlocked(nodes) ?? whoIsAwaited(nodes) ?? 'It is about to begin.';
}

function requestText(request: WireRequest): string {
  switch (request.kind) {
    case 'join':
      return `a new node at ${request.record.address} joins`;
    case 'replace':
      return `node ${request.node} is replaced`;
    case 'set':
      return `the setting ${request.name} changes`;
    case 'application':
      return `the application ${request.name} ${request.next?.removal === Removal.none ? 'changes' : 'is removed'}`;
    case 'pause':
    case 'resume':
    case 'abort':
      return `${request.kind} the reconfiguration`;
    default:
      return reconfigurationText(request as Parameters<typeof reconfigurationText>[0]);
  }
}
