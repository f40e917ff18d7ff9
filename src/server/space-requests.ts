import { capabilitiesOf, databaseAt } from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import { isHiddenKey } from '../model/libraries-key.js';
import { isFrame } from '../model/transaction-frames.js';
import type { ReplyError } from '../requests/replies.js';
import type { Request } from '../requests/request.js';
import { BAD_SPACE_NAME, FRAME_IN_SPACE, SPACES_NEED_FORMAT } from '../requests/space-errors.js';
import type { SerialOperation } from '../serial/operation.js';

/** Why a `spaceQuery` or `spaceExecute` is refused, whatever its key holds. Hot path. */
export function refusalOfSpaceRequest(
  request: Pick<Request, 'epoch'>,
  { key, change }: SerialOperation,
  { epoch, format }: Pick<ReplicaSets, 'epoch' | 'format'>,
): ReplyError | undefined {
  // A request that was forwarded in a later epoch waits for that.
  if (!capabilitiesOf(format).spaces && request.epoch <= epoch) return SPACES_NEED_FORMAT;
  const { bytes, view, start, length } = key;
  if (databaseAt(view, start, length) !== 0 || isHiddenKey(bytes, start, length)) return BAD_SPACE_NAME;
  return isFrame(change.value) ? FRAME_IN_SPACE : undefined;
}
