import type { RunServerOptions } from '../daemon/run-server.js';
import type { ExitCode } from '../terminal/cli-error.js';
import type { RegisterCommand } from './context/cli-context.js';

/**
 * The commands, which `overview.ts` lists for the help. Each is loaded on demand, so that `memdb get` starts without the code of a
 * node, and a node without that of a client.
 */
const commands: ReadonlyMap<string, () => Promise<RegisterCommand>> = new Map([
  ['dev', async () => (await import('./commands/dev.js')).registerDev],
  ['init', async () => (await import('./commands/init.js')).registerInit],
  ['install', async () => (await import('./commands/install.js')).registerInstall],
  ['server', async () => (await import('./commands/server.js')).serverCommand(runServer)],
  ['manager', async () => (await import('./commands/manager.js')).registerManager],
  ['probe', async () => (await import('./commands/probe.js')).registerProbe],
  ['keygen', async () => (await import('./commands/keygen.js')).registerKeygen],
  ['app', async () => (await import('./commands/app.js')).registerApp],
  ['redis-url', async () => (await import('./commands/redis-url.js')).registerRedisUrl],
  ['get', async () => (await import('./commands/single-key.js')).registerGet],
  ['set', async () => (await import('./commands/single-key.js')).registerSet],
  ['delete', async () => (await import('./commands/delete.js')).registerDelete],
  ['cas', async () => (await import('./commands/single-key.js')).registerCas],
  ['contains', async () => (await import('./commands/single-key.js')).registerContains],
  ['quorum-get', async () => (await import('./commands/quorum-get.js')).registerQuorumGet],
  ['counter', async () => (await import('./commands/counter.js')).registerCounterCommand],
  ['keys', async () => (await import('./commands/keys.js')).registerKeysCommand],
  ['space', async () => (await import('./commands/space.js')).registerSpaceCommand],
  ['jobs', async () => (await import('./commands/jobs.js')).registerJobs],
  ['redis', async () => (await import('./commands/redis.js')).registerRedis],
  ['watch', async () => (await import('./commands/watch.js')).registerWatch],
  ['lock', async () => (await import('./commands/lock.js')).registerLock],
  ['shell', async () => (await import('./commands/shell.js')).registerShell],
  ['explain', async () => (await import('./commands/explain.js')).registerExplain],
  ['conflicts', async () => (await import('./commands/conflicts.js')).registerConflicts],
  ['usage', async () => (await import('./commands/usage.js')).registerUsage],
  ['top', async () => (await import('./commands/top.js')).registerTop],
  ['slow', async () => (await import('./commands/slow.js')).registerSlow],
  ['connections', async () => (await import('./commands/connections.js')).registerConnections],
  ['disconnect', async () => (await import('./commands/connections.js')).registerDisconnect],
  ['kill', async () => (await import('./commands/kill.js')).registerKill],
  ['nodes', async () => (await import('./commands/nodes.js')).registerNodesCommand],
  ['databases', async () => (await import('./commands/databases.js')).registerDatabases],
  ['ring', async () => (await import('./commands/ring.js')).registerRing],
  ['status', async () => (await import('./commands/status.js')).registerStatus],
  ['leave', async () => (await import('./commands/departures.js')).registerLeaveCommand],
  ['shrink', async () => (await import('./commands/shrink.js')).registerShrink],
  ['remove', async () => (await import('./commands/departures.js')).registerRemoveCommand],
  ['replace', async () => (await import('./commands/departures.js')).registerReplaceCommand],
  ['promote', async () => (await import('./commands/promote.js')).registerPromote],
  ['weigh', async () => (await import('./commands/adjustments.js')).registerWeighCommand],
  ['move', async () => (await import('./commands/adjustments.js')).registerMoveCommand],
  ['replicate', async () => (await import('./commands/adjustments.js')).registerReplicateCommand],
  ['rebalance', async () => (await import('./commands/rebalance.js')).registerRebalance],
  ['compact', async () => (await import('./commands/compact.js')).registerCompact],
  ['setting', async () => (await import('./commands/setting.js')).registerSetting],
  ['change', async () => (await import('./commands/change.js')).registerChangeCommand],
  ['export', async () => (await import('./commands/export.js')).registerExport],
  ['import', async () => (await import('./commands/import.js')).registerImport],
  ['compare', async () => (await import('./commands/compare.js')).registerCompare],
  ['backup', async () => (await import('./commands/backup.js')).registerBackup],
  ['backups', async () => (await import('./commands/backups.js')).registerBackups],
  ['salvage', async () => (await import('./commands/salvage.js')).registerSalvage],
  ['restore', async () => (await import('./commands/restore.js')).registerRestore],
  ['log', async () => (await import('./commands/log.js')).registerLogCommand],
]);

export const COMMAND_NAMES: readonly string[] = [...commands.keys()];

/** Loads the node lazily. It is half of the program, and `--help` and `--check-config` start faster without it. */
async function runServer(options: RunServerOptions): Promise<ExitCode> {
  return await (await import('../daemon/run-server.js')).runServer(options);
}

/**
 * The commands to register for a command line: the one that its first word names, or else all of them, for the help and
 * for "did you mean".
 */
export async function commandsFor(words: readonly string[]): Promise<RegisterCommand[]> {
  const named = commands.get(words.find((word) => !word.startsWith('-')) ?? '');
  const wanted = named === undefined ? [...commands.values()] : [named];
  return await Promise.all(wanted.map((load) => load()));
}
