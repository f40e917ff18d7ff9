import { type Address, formatAddress } from '../config/address.js';
import type { MemDbConfig } from '../config/config.js';
import { systemErrorCode } from '../platform/disk/disk-error.js';
import type { StorageError } from '../storage/log/storage-error.js';
import { CliError, ExitCode, messageOf } from '../terminal/cli-error.js';
import { shellWord } from '../terminal/text-table.js';

/** Explains why listening on an address failed. `flag` is the option that chooses another address. */
export function listenError(address: Address, flag: string, error: unknown): CliError {
  return new CliError('cannot-listen', ExitCode.failed, listenFailureMessage(address, flag, error), error);
}

/** Distinguishes a listen failure from disk and log failures, which carry system error codes too. */
export function isListenFailure(error: unknown): boolean {
  return findListenErrorCode(error) !== '';
}

/** The error code of a failed `listen` or `bind` anywhere in the chain of causes; '' if there is none. */
function findListenErrorCode(error: unknown): string {
  for (let current: unknown = error; current instanceof Error; current = current.cause) {
    if ('syscall' in current && /^(listen|bind)$/.test(String(current.syscall))) return systemErrorCode(current);
  }
  return '';
}

function listenFailureMessage(address: Address, flag: string, error: unknown): string {
  const where = formatAddress(address);
  switch (findListenErrorCode(error)) {
    case 'EADDRINUSE':
      return `${where} is in use by another process: stop that one, or choose another address with ${flag}`;
    case 'EADDRNOTAVAIL':
      return `${where} is no address of this machine: choose one of its own with ${flag}, and set node.advertise to what others dial`;
    case 'EACCES':
      return `this user may not listen on ${where}: choose a port above 1023 with ${flag}`;
    default:
      return `cannot listen on ${where} (${flag}): ${messageOf(error)}`;
  }
}

/** Explains a damaged log. The advice depends on whether other nodes hold replicas of the data. */
export function damagedLogError(error: StorageError, { cluster, node }: MemDbConfig): CliError {
  const own = formatAddress(node.advertise);
  const isAlone = !cluster.seeds.some((seed) => formatAddress(seed) !== own);
  const hasReplicas = !isAlone && cluster.replicationFactor > 1;
  const save = `\`memdb salvage --from ${shellWord(node.dataDir)} --to DIR\``;
  const putBack =
    'Put the undamaged file back into this very directory (`memdb log verify FILE` checks it), never an older copy of the directory, and start again. When there is none, ';
  const place = isAlone ? '' : ', give it the place of the old one with `memdb replace NODE`,';
  const advice = hasReplicas
    ? `The other nodes go on without it. ${putBack}start the node with an empty directory instead, and give it the place of the old one with \`memdb replace NODE\`: it is filled from the replicas. If no other node is left, empty nothing: ${save} saves what can be read.`
    : `No other node has a copy of its data. ${putBack}save what can be read with ${save}, which says what is lost. Then start the node with an empty directory${place} and fill it with \`memdb restore --from DIR${isAlone ? '' : ' --merge'}\`.`;
  return new CliError('log-damaged', ExitCode.failed, `${error.message} ${advice}`, error);
}
