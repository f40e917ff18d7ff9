import {
  decodeRangePage,
  encodeRangeRequest,
  Opcode,
  ProtocolError,
  RANGE_COMMAND,
  type RangeFilter,
  type RespValue,
  viewOf,
  type WireRangePage,
} from '@memdb/protocol';
import type { Calls } from '../../calls/calls.js';
import { checkedReply } from '../../collections/replies.js';
import type { Reservation } from '../../dispatch/reservation.js';
import { nodeRequest } from '../../request/request.js';
import { isBytes } from '../../request/text.js';
import type { RootKey, Words } from '../root-key.js';
import type { PageRequest, RangeSource } from './range-scan.js';

/** Any node coordinates a page of the databases 0 to 15. */
export function partitionedRanges(database: number, calls: Calls): RangeSource {
  return {
    store: database,
    keyPrefix: calls.prefix.text,
    open: ({ ofPages }) => {
      const [send, context] = [calls.createSeriesSender(), calls.context('a listing', ofPages)];
      const ask = (request: PageRequest): Promise<WireRangePage> =>
        send(
          nodeRequest(undefined, Opcode.range, encodeRangeRequest({ ...request, database }), decodeRangePage),
          context,
        );
      return { ask };
    },
  };
}

/** The ranges of a space or an atomic database, each of whose pages has its own moment. With `parent`, those are steps of that running call. */
export function atomicRanges(root: RootKey, parent?: Reservation): RangeSource {
  return {
    store: root.store,
    keyPrefix: '',
    open: ({ ofPages }) => {
      const query = root.createSeries(root.calls.context('a listing', ofPages).with({ parent }));
      return { ask: async (request) => readRangePage((await query(rangeCommand(request))).replies[0]) };
    },
  };
}

export function rangeCommand(request: PageRequest, filter?: RangeFilter): Words {
  const command = [RANGE_COMMAND, encodeRangeRequest({ ...request, database: 0 })];
  return filter === undefined ? command : [...command, filter];
}

/** Throws MemDbError for an error reply. */
export function readRangePage(reply: RespValue | undefined): WireRangePage {
  const page = checkedReply(reply);
  if (!isBytes(page)) throw new ProtocolError('bad-request', 0, 'the reply to a range is no page');
  return decodeRangePage(page, viewOf(page), 0, page.length);
}
