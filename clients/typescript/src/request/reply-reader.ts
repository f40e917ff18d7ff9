import { checkStampReply, Flag, ownCopy, replyValueStart } from '@memdb/protocol';
import { Form } from './operation.js';
import { readQuorumResult, readVersion } from './quorum-result.js';
import { readText } from './text.js';

/**
 * Turns the reply `bytes[frame, end)` into the result that `form` asks for. Throws ProtocolError or MemDbError for a
 * malformed body. Hot path for single-key forms.
 */
export function readReply(
  form: Form,
  bytes: Uint8Array,
  view: DataView,
  frame: number,
  end: number,
  flags: number,
): unknown {
  switch (form) {
    case Form.text:
    case Form.bytes: {
      const isAbsent = (flags & Flag.absent) !== 0;
      checkStampReply(view, frame, end, isAbsent);
      if (isAbsent) return undefined;
      const start = replyValueStart(frame);
      return form === Form.text ? readText(bytes, start, end) : ownCopy(bytes, start, end);
    }
    case Form.nothing:
      checkStampReply(view, frame, end, true);
      return undefined;
    case Form.presence:
      checkStampReply(view, frame, end, true);
      return (flags & Flag.absent) === 0;
    case Form.version:
      return readVersion(bytes, view, frame, end, flags);
    case Form.quorum:
      return readQuorumResult(bytes, view, frame, end);
    default:
      return undefined;
  }
}
