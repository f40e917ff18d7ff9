import type { Command } from 'commander';
import type { ReconfigurationRequest } from '../../cluster/reconfiguration/epoch-transitions.js';
import { type Peak, peakText, roomRefusal } from '../../provisioning/reconfiguration-room.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';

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
export function requireRoom(
  peak: Peak | undefined,
  { skipSizeCheck }: RoomOptions,
  kind?: ReconfigurationRequest['kind'],
): void {
  const refusal = skipSizeCheck === true ? undefined : roomRefusal(peak, OVERRIDE, kind);
  if (refusal !== undefined) throw new CliError('memory-full', ExitCode.failed, refusal);
}
