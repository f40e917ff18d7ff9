import {
  decodeRangePage,
  encodeRangeRequest,
  Opcode,
  ProtocolError,
  RANGE_COMMAND,
  type RangeRequest,
  viewOf,
  type WireRangePage,
} from '@memdb/protocol';
import type { Calls } from '../../calls/calls.js';
import { checkedReply } from '../../collections/replies.js';
import type { Reservation } from '../../dispatch/reservation.js';
import { nodeRequest } from '../../request/request.js';
import { isBytes } from '../../request/text.js';
import type { QueryNames } from '../names-page.js';
import type { RootKey } from '../root-key.js';
import type { RangeSource } from './range-scan.js';

/** Any node coordinates a page of the databases 0 to 15. */
export function partitionedRanges(database: number, calls: Calls): RangeSource {
  return {
    store: database,
    keyPrefix: calls.prefix.text,
    open: (options) => {
      const [send, context] = [calls.createSeriesSender(), calls.context('a listing', options)];
      return (request) =>
        send(
          nodeRequest(undefined, Opcode.range, encodeRangeRequest({ ...request, database }), decodeRangePage),
          context,
        );
    },
  };
}

/** With `parent`, its pages are steps of that running call. */
export function atomicRanges(root: RootKey, parent?: Reservation): RangeSource {
  return {
    store: root.store,
    keyPrefix: '',
    open: (options) => {
      const query = root.createSeries(root.calls.context('a listing', options).with({ parent }));
      return (request) => queryRange(query, request);
    },
  };
}

/** Reads one page of a space or an atomic database. */
export async function queryRange(query: QueryNames, request: Omit<RangeRequest, 'database'>): Promise<WireRangePage> {
  const { replies } = await query([RANGE_COMMAND, encodeRangeRequest({ ...request, database: 0 })]);
  const page = checkedReply(replies[0]);
  if (!isBytes(page)) throw new ProtocolError('bad-request', 0, 'the reply to a range is no page');
  return decodeRangePage(page, viewOf(page), 0, page.length);
}
