import type { Client } from '@memdb/client';
import type { Command } from 'commander';
import type { ReconfigurationRequest } from '../../cluster/reconfiguration/epoch-transitions.js';
import { type Peak, peakText, roomRefusal, roomRefusalOfRequests } from '../../provisioning/reconfiguration-room.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { fetchNodeReports } from '../cluster/nodes.js';

const OVERRIDE = '--skip-size-check';

export interface RoomOptions {
  readonly skipSizeCheck?: boolean;
}

export function addRoomOption(command: Command): Command {
  return command.option(OVERRIDE, 'go on even if the data does not seem to fit the nodes that stay');
}

export function peakPreview(peak: Peak): string {
  return `At the peak, ${peakText(peak)}${roomRefusal(peak, OVERRIDE) === undefined ? '' : `, so this needs ${OVERRIDE}`}.`;
}

/** Throws `CliError` unless the peak fits, or the operator has said to go on. */
export function requireRoom(peak: Peak | undefined, { skipSizeCheck }: RoomOptions): void {
  const refusal = skipSizeCheck === true ? undefined : roomRefusal(peak, OVERRIDE);
  if (refusal !== undefined) throw new CliError('memory-full', ExitCode.failed, refusal);
}

/** The same for requests, as the cluster is now. */
export async function requireRoomFor(
  client: Client,
  requests: readonly ReconfigurationRequest[],
  { skipSizeCheck, timeout }: RoomOptions & { readonly timeout?: number },
): Promise<void> {
  if (skipSizeCheck === true) return;
  const reports = await fetchNodeReports(client, await client.admin.topology(), timeout);
  const [newest] = [...reports].sort(([, one], [, other]) => (other?.epoch ?? -1) - (one?.epoch ?? -1));
  const topology = await client.admin.topology(newest[1] && newest[0]);
  const refusal = roomRefusalOfRequests(topology, requests, reports, OVERRIDE);
  if (refusal !== undefined) throw new CliError(refusal.code, ExitCode.failed, refusal.message);
}
