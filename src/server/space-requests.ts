import { databaseAt } from '@memdb/protocol';
import { isHiddenKey } from '../model/libraries-key.js';
import { isFrame } from '../model/transaction-frames.js';
import type { ReplyError } from '../requests/replies.js';
import { BAD_SPACE_NAME, FRAME_IN_SPACE } from '../requests/space-errors.js';
import type { SerialOperation } from '../serial/operation.js';

/** Why a `spaceQuery` or `spaceExecute` is refused, whatever its key holds. Hot path. */
export function refusalOfSpaceRequest({ key, change }: SerialOperation): ReplyError | undefined {
  const { bytes, view, start, length } = key;
  if (databaseAt(view, start, length) !== 0 || isHiddenKey(bytes, start, length)) return BAD_SPACE_NAME;
  return isFrame(change.value) ? FRAME_IN_SPACE : undefined;
}
