import { SPACE_BYTES_MAX } from '@memdb/protocol';
import { type ReplyError, refusal } from './replies.js';

export const KEY_HOLDS_SPACE: ReplyError = refusal(
  'wrong-type',
  'the key holds a space, which no write replaces or deletes; use the calls of the space, or drop it',
);

export const KEY_OF_DATABASE: ReplyError = refusal(
  'wrong-type',
  'this key stores a whole atomic database, which no write replaces or deletes; select that database, or flush it',
);

export const KEY_HOLDS_NO_SPACE: ReplyError = refusal(
  'wrong-type',
  'the key with the name of this space holds another value; delete it, or give the space another name',
);

export const SPACE_FULL: ReplyError = refusal(
  'value-too-large',
  `the space would exceed ${SPACE_BYTES_MAX / 2 ** 30} GiB of names and values, and nothing was written; delete some of its keys, or spread them over several spaces`,
);

export const BAD_SPACE_NAME: ReplyError = refusal(
  'bad-request',
  'this name is reserved; a space is an ordinary key of the main store',
);

export const FRAME_IN_SPACE: ReplyError = refusal('bad-request', 'a space takes no frame of transactions');

export const SNAPSHOT_LOST: ReplyError = refusal('snapshot-lost', 'this node no longer keeps that moment of the space');
