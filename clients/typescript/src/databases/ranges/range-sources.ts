import {
  decodeRangePage,
  encodeRangeRequest,
  MemDbError,
  Opcode,
  ProtocolError,
  RANGE_COMMAND,
  type RespValue,
  viewOf,
} from '@memdb/protocol';
import type { Calls } from '../../calls/calls.js';
import { checkedReply } from '../../collections/replies.js';
import { nodeRequest } from '../../request/prepared-request.js';
import { isBytes } from '../../request/text.js';
import type { RootKey } from '../root-key.js';
import type { RangeSource } from './range-scan.js';

/** Any node coordinates a page of the databases 0 to 15. */
export function partitionedRanges(database: number, calls: Calls): RangeSource {
  return {
    number: database,
    calls,
    keyPrefix: calls.prefix.text,
    open: (options) => {
      const send = calls.createSeriesSender(options);
      return (request) =>
        send(nodeRequest(undefined, Opcode.range, encodeRangeRequest({ ...request, database }), decodeRangePage));
    },
  };
}

export function atomicRanges(number: number, root: RootKey): RangeSource {
  return {
    number,
    calls: root.calls,
    keyPrefix: '',
    open: (options) => {
      const query = root.createSeries(options);
      return async (request) => {
        const { replies } = await query([RANGE_COMMAND, encodeRangeRequest({ ...request, database: 0 })]);
        const page = checkedReply(checkedSupport(replies[0]));
        if (!isBytes(page)) throw new ProtocolError('bad-request', 0, 'the reply to a range is no page');
        return decodeRangePage(page, viewOf(page), 0, page.length);
      };
    },
  };
}

/** An older proposer does not know the command, and a newer one waits for the cluster's format. */
function checkedSupport(reply: RespValue | undefined): RespValue | undefined {
  const text = typeof reply === 'object' && reply !== null && 'error' in reply ? reply.error : '';
  if (!/^ERR (unknown command|\S+ needs cluster format)/.test(text)) return reply;
  const message = 'Ranges need cluster format 7: upgrade all nodes (memdb nodes), and leave cluster.format at "auto".';
  throw new MemDbError('not-supported', message, { cause: new Error(text) });
}
