import type { Client, NodeSnapshot, SnapshotSegment, TopologyDescription } from '@memdb/client';
import { MemDbError } from '@memdb/protocol';
import type { Disk } from '../ports/disk.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import {
  type BackupManifest,
  type BackupNode,
  type BackupSegment,
  manifestFormatOf,
  markIncomplete,
  nodeDirectory,
  readManifest,
  writeManifest,
} from './backup-manifest.js';
import { type DownloadedSegment, downloadSegment } from './segment-writer.js';

/** A node whose log could not be backed up: its node number, and the error. */
export interface MissingNode {
  readonly node: number;
  readonly error: Error;
}

export interface BackupResult {
  readonly manifest: BackupManifest;
  /** Whether the directory held an earlier backup. */
  readonly incremental: boolean;
  readonly segments: number;
  readonly bytes: number;
  /** Number of bytes downloaded from the nodes, as opposed to reused from an earlier backup. */
  readonly freshBytes: number;
  /** Nodes that could not be backed up. The backup still covers a majority of the replicas of every partition. */
  readonly missing: readonly MissingNode[];
}

export interface BackupOptions {
  readonly client: Client;
  /** The directory that receives the backup. The caller must have locked it. */
  readonly disk: Disk;
  /** Path of the backup directory as the user typed it, for messages. */
  readonly directory: string;
  readonly nowMs: number;
  readonly timeoutMs: number;
  /** Reports progress after each downloaded segment. */
  readonly onProgress: (doneBytes: number, allBytes: number) => void;
}

/**
 * Attempts to open the snapshots of all nodes in one topology epoch. A reconfiguration passes through a few epochs in
 * quick succession, so this many suffice unless the cluster is reconfigured repeatedly.
 */
const SNAPSHOT_OPEN_ATTEMPTS = 5;

/**
 * Copies the logs of all reachable nodes into a directory, without stopping writes. Each log is taken as it was durable
 * at one moment after the start. A write acknowledged at quorum is durable on a majority of its replicas, and the backup
 * fails unless it has a majority of the replicas of every partition. So it holds every such write.
 *
 * Writing the manifest replaces the previous backup atomically. The manifest lists each node's log as a whole, so keys
 * whose deletion has been purged since do not come back. Unchanged files are not read again.
 */
export async function takeBackup(options: BackupOptions): Promise<BackupResult> {
  const { client, disk, directory, nowMs } = options;
  const before = readManifest(disk, directory);
  if (before !== undefined && before.cluster !== topologyOf(client).clusterId) {
    const message = `${directory} holds a backup of another cluster (${before.cluster}); name another directory`;
    throw new CliError('other-cluster', ExitCode.failed, message);
  }
  markIncomplete(disk, nowMs);
  const { topology, snapshots, missing } = await openSnapshotsInOneEpoch(client, options.timeoutMs);
  try {
    checkMajorities(topology, { snapshots, missing });
    const bytes = snapshots.flatMap(({ segments }) => segments).reduce((sum, segment) => sum + segment.bytes, 0);
    let doneBytes = 0;
    let freshBytes = 0;
    const onTaken = ({ segment, fresh }: DownloadedSegment): void => {
      doneBytes += segment.bytes;
      freshBytes += fresh;
      options.onProgress(doneBytes, bytes);
    };
    const nodes = await Promise.all(snapshots.map((snapshot) => downloadLog(options, snapshot, before, onTaken)));
    const begun = new Date(nowMs).toISOString();
    const format = manifestFormatOf(nodes, topology.format ?? 0);
    const manifest: BackupManifest = { format, cluster: topology.clusterId, epoch: topology.epoch, begun, nodes };
    for (const { node } of nodes) disk.syncDirectory(nodeDirectory(node));
    writeManifest(disk, manifest);
    removeUnusedFiles(disk, manifest, before);
    disk.syncDirectory('.');
    const segments = nodes.reduce((sum, node) => sum + node.segments.length, 0);
    return { manifest, incremental: before !== undefined, segments, bytes, freshBytes, missing };
  } finally {
    await closeSnapshots(snapshots);
  }
}

async function downloadLog(
  { disk, directory }: BackupOptions,
  snapshot: NodeSnapshot,
  before: BackupManifest | undefined,
  onTaken: (taken: DownloadedSegment) => void,
): Promise<BackupNode> {
  const { node, number, lastLsn } = snapshot;
  disk.makeDirectory(nodeDirectory(node));
  const held = before?.nodes.find((earlier) => earlier.node === node)?.segments ?? [];
  const heldOf = (wanted: SnapshotSegment): BackupSegment | undefined =>
    held.find(({ id, generation }) => id === wanted.id && generation === wanted.generation);
  // Releases each segment on the node as early as possible, because the node's memory may be limited.
  const known = new Set(snapshot.segments.filter((wanted) => heldOf(wanted)?.bytes === wanted.bytes));
  for (const wanted of known) await snapshot.letGo(wanted);
  const segments: BackupSegment[] = [];
  for (const wanted of snapshot.segments) {
    const taken = await downloadSegment(disk, directory, snapshot, wanted, heldOf(wanted));
    if (!known.has(wanted)) await snapshot.letGo(wanted);
    segments.push(taken.segment);
    onTaken(taken);
  }
  return { node, number, lastLsn, segments };
}

function topologyOf(client: Client): TopologyDescription {
  const { topology } = client;
  if (topology === undefined) throw new MemDbError('not-founded', 'The cluster has not reported its members yet.');
  return topology;
}

/** The snapshots of all nodes that could be reached. */
interface OpenedSnapshots {
  readonly snapshots: readonly NodeSnapshot[];
  readonly missing: readonly MissingNode[];
}

/**
 * Opens the snapshots, and retries if a node is in a later epoch than the client. That epoch may have other replicas,
 * whose writes would be missing. The node's answer makes the client learn the new epoch.
 */
async function openSnapshotsInOneEpoch(
  client: Client,
  timeoutMs: number,
): Promise<OpenedSnapshots & { readonly topology: TopologyDescription }> {
  for (let tries = 0; tries < SNAPSHOT_OPEN_ATTEMPTS; tries++) {
    const topology = topologyOf(client);
    const opened = await openSnapshots(client, topology, timeoutMs);
    if (opened.snapshots.every(({ epoch }) => epoch <= topology.epoch)) return { topology, ...opened };
    await closeSnapshots(opened.snapshots);
  }
  const message =
    'the replica placement changed each time the logs were about to be read. Nothing was taken; run the command again once `memdb status` shows that the change is done';
  throw new CliError('owners-changed', ExitCode.failed, message);
}

/** Closes the snapshots. Failures are ignored, because an unreachable node releases its snapshot by itself. */
async function closeSnapshots(snapshots: readonly NodeSnapshot[]): Promise<void> {
  await Promise.allSettled(snapshots.map((snapshot) => snapshot.close()));
}

async function openSnapshots(
  client: Client,
  topology: TopologyDescription,
  timeoutMs: number,
): Promise<OpenedSnapshots> {
  const snapshots: NodeSnapshot[] = [];
  const missing: MissingNode[] = [];
  await Promise.all(
    topology.nodes.map(({ number }) =>
      client.openSnapshot(number, { timeoutMs }).then(
        (snapshot) => snapshots.push(snapshot),
        (error: Error) => missing.push({ node: number, error }),
      ),
    ),
  );
  snapshots.sort((left, right) => left.number - right.number);
  return { snapshots, missing };
}

/** Requires a majority of the replicas of every partition, so that it overlaps with every write quorum. */
function checkMajorities(topology: TopologyDescription, { snapshots, missing }: OpenedSnapshots): void {
  const taken = new Set(snapshots.map(({ number }) => number));
  const short = topology.owners.some(
    (replicas) => replicas.filter((replica) => taken.has(replica)).length * 2 <= replicas.length,
  );
  if (!short) return;
  const reasons = missing.map(({ node, error }) => `node ${node}: ${error.message.replace(/\.$/, '')}`).join('; ');
  const message = `too few nodes can be read for a backup that holds every acknowledged write: a majority of the replicas of each key is needed. ${reasons}. Bring them back; if they are gone for good, stop the others and save what is left: memdb salvage --from DATA_DIR --to DIR`;
  throw new CliError('nodes-missing', ExitCode.unreachable, message);
}

/** Removes the files that this backup no longer needs. After a crash, the next backup removes them. */
function removeUnusedFiles(disk: Disk, manifest: BackupManifest, before: BackupManifest | undefined): void {
  const named = new Set(manifest.nodes.flatMap(({ segments }) => segments.map(({ file }) => file)));
  const nodes = new Set([...manifest.nodes, ...(before?.nodes ?? [])].map(({ node }) => node));
  for (const node of nodes) {
    for (const name of disk.list(nodeDirectory(node))) {
      const file = `${nodeDirectory(node)}/${name}`;
      if (!named.has(file)) disk.remove(file);
    }
  }
}
