import type { ClusterTopology } from '@memdb/client';
import { formatOf, isTakenUp, operatorSettingsOf, pendingChangesOf } from '@memdb/protocol';
import type { Severity } from '../events/event-log.js';

type ReconfigurationStep = ReturnType<typeof pendingChangesOf>[number];

interface EpochEvent {
  readonly kind: string;
  readonly severity: Severity;
  readonly message: string;
}

/** Describes what changed between two topology versions (epochs), as a message for the event feed. */
export function describeEpochTransition(before: ClusterTopology, after: ClusterTopology): EpochEvent {
  const { kind = 'epoch', severity = 'info', message } = reconfigurationEvent(before, after) ?? {};
  const upgrade = formatOf(after) !== formatOf(before) && `the cluster has format ${formatOf(after)}`;
  const what = [message, upgrade, settingChanges(before, after).join(', ')].filter(Boolean).join('; ');
  return { kind, severity, message: `Epoch ${after.epoch}: ${what || "the cluster's configuration has changed"}.` };
}

function reconfigurationEvent(before: ClusterTopology, after: ClusterTopology): EpochEvent | undefined {
  const { pending } = after;
  if (pending !== undefined) {
    const what =
      pendingChangesOf(after)
        .map((change) => reconfigurationText(change))
        .join(', ') || 'replicas change';
    if (pending.isPaused) return { kind: 'change-paused', severity: 'warning', message: `paused: ${what}` };
    const resumedPrefix = before.pending?.begun === pending.begun ? 'it goes on: ' : '';
    return { kind: 'change-pending', severity: 'info', message: `${resumedPrefix}${what}` };
  }
  const changes = before.pending === undefined ? inferStepsFromMembers(before, after) : pendingChangesOf(before);
  if (before.pending === undefined && changes.length === 0) return undefined;
  if (changes.every((change) => isDone(change, after))) {
    const what = changes.map((change) => completedStepText(change)).join(', ') || 'replicas have changed';
    return { kind: 'change-ended', severity: 'good', message: what };
  }
  const what = changes.map((change) => reconfigurationText(change)).join(', ');
  return { kind: 'change-aborted', severity: 'warning', message: `aborted, nothing moves: ${what}` };
}

function settingChanges(before: ClusterTopology, after: ClusterTopology): string[] {
  const was = operatorSettingsOf(before);
  const is = operatorSettingsOf(after);
  const set = is.filter(({ name, value }) => !was.some((old) => old.name === name && old.value === value));
  const unset = was.filter(({ name }) => !is.some((kept) => kept.name === name));
  return [
    ...set.map(({ name, value }) => `${name} is now ${value}`),
    ...unset.map(({ name }) => `${name} is no longer set`),
  ];
}

/** Infers joins and leaves by comparing member lists, for a reconfiguration that began and ended between two polls. */
function inferStepsFromMembers(before: ClusterTopology, after: ClusterTopology): ReconfigurationStep[] {
  const membersOf = ({ nodes }: ClusterTopology): number[] =>
    nodes.filter(({ standing }) => standing === 'member').map(({ number }) => number);
  const was = membersOf(before);
  const is = membersOf(after);
  return [
    ...is.filter((node) => !was.includes(node)).map((node) => ({ kind: 'join', node }) as const),
    ...was.filter((node) => !is.includes(node)).map((node) => ({ kind: 'leave', node }) as const),
  ];
}

function isDone(change: ReconfigurationStep, after: ClusterTopology): boolean {
  if (change.kind === 'join') return after.nodes.some(({ number }) => number === change.node);
  return isTakenUp(after, change);
}

/** Describes a reconfiguration step that is in progress. */
export function reconfigurationText(change: ReconfigurationStep): string {
  switch (change.kind) {
    case 'join':
      return `node ${change.node} joins`;
    case 'leave':
      return `node ${change.node} leaves`;
    case 'remove':
      return `node ${change.node} is removed`;
    case 'weigh':
      return `node ${change.node} gets weight ${change.weight}`;
    case 'move':
      return `node ${change.node} moves to ${formatZoneAndHost(change)}`;
    case 'replicate':
      return `each key gets ${change.replicationFactor} replicas`;
    case 'rebalance':
      return 'the data moves into copysets';
  }
}

/** Describes a completed reconfiguration step. */
function completedStepText(change: ReconfigurationStep): string {
  switch (change.kind) {
    case 'join':
      return `node ${change.node} has joined`;
    case 'leave':
      return `node ${change.node} has left`;
    case 'remove':
      return `node ${change.node} was removed`;
    case 'weigh':
      return `node ${change.node} has weight ${change.weight}`;
    case 'move':
      return `node ${change.node} has moved to ${formatZoneAndHost(change)}`;
    case 'replicate':
      return `each key has ${change.replicationFactor} replicas`;
    case 'rebalance':
      return 'the data is in copysets';
  }
}

function formatZoneAndHost({ zone, host }: { readonly zone: string; readonly host: string }): string {
  return zone === '' ? `host ${host}` : `zone ${zone}, host ${host}`;
}
