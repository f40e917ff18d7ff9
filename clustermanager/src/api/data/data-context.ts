import type { Client } from '@memdb/client';
import type { Context } from 'hono';
import { ADD_ANSWERS_MAX } from '../../limits.js';
import type { ApiContext } from '../context.js';
import type { ApiEnvironment } from '../environment.js';
import { IdempotentAnswers } from '../idempotency.js';
import { ApiError } from '../problem.js';
import { Room } from './room.js';

/** What serves data works with, over HTTP and over gRPC. */
export interface DataContext
  extends Pick<ApiContext, 'options' | 'world' | 'tokens' | 'data' | 'watcher' | 'idempotent'> {
  readonly room: Room;
  /** Each call resolves in a turn of the event loop of its own. */
  readonly turns: { next(): Promise<void> };
}

export function dataContextOf(context: ApiContext): DataContext {
  const { world } = context;
  let last = Promise.resolve();
  const next = (): Promise<void> => {
    last = last.then(() => new Promise((resolve) => world.after(0, resolve)));
    return last;
  };
  return {
    ...context,
    turns: { next },
    room: new Room(() => world.monotonicMs()),
    // Programs do not push out what repeats of administrators need.
    idempotent: new IdempotentAnswers(() => world.monotonicMs(), ADD_ANSWERS_MAX),
  };
}

export type DataRequest = Context<ApiEnvironment>;

/** The client that data is asked through. Rejects with an ApiError where the manager has no key for it. */
export async function openData({ data }: DataContext): Promise<Client> {
  if (data !== undefined) return data.client ?? (await data.opened());
  throw new ApiError(
    501,
    'no-client-key',
    'The keys file of this manager has no key of role client, and it asks for data with one. Copy the keys file of a node, or add one to all: memdb keygen --role client.',
  );
}
