import type { Client } from '@memdb/client';
import type { ManagerContext } from '../context.js';
import { CACHED_ADD_RESPONSES_MAX } from '../limits.js';
import { IdempotentAnswers } from '../requests/idempotency.js';
import { ApiError } from '../requests/problem.js';
import { MemoryBudget } from './memory-budget.js';

/** The dependencies of the data routes, over HTTP and gRPC. */
export interface DataContext
  extends Pick<
    ManagerContext,
    'options' | 'world' | 'tokens' | 'data' | 'watcher' | 'readiness' | 'stopping' | 'idempotent'
  > {
  readonly budget: MemoryBudget;
  /** One callback per open watch. Each ends its watch if the bearer token has become invalid or the manager stops. */
  readonly watchChecks: Set<() => void>;
  /** Spreads heavy work over the event loop: each call of `next` resolves in an iteration of its own. */
  readonly turns: { next(): Promise<void> };
}

export function dataContextOf(context: ManagerContext): DataContext {
  const { world } = context;
  let last = Promise.resolve();
  const next = (): Promise<void> => {
    last = last.then(() => new Promise((resolve) => world.after(0, resolve)));
    return last;
  };
  return {
    ...context,
    turns: { next },
    watchChecks: new Set(),
    budget: new MemoryBudget(() => world.monotonicMs()),
    // A separate store, so that responses to data requests cannot evict those to admin actions.
    idempotent: new IdempotentAnswers(() => world.monotonicMs(), CACHED_ADD_RESPONSES_MAX),
  };
}

/** The client for data requests. Rejects with an ApiError if the manager has no access key of role `client`. */
export async function getDataClient({ data }: DataContext): Promise<Client> {
  if (data.hasKey) return data.client ?? (await data.opened());
  throw new ApiError(
    501,
    'no-client-key',
    'The keys file of this manager has no key of role client, which it needs to serve data. Copy the keys file of a node, or add one to all: memdb keygen --role client.',
  );
}
