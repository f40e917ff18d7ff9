import { z } from '@hono/zod-openapi';
import { askForErasure, beginCompaction, finishCompaction } from '@memdb/client/tools';
import { ERASURE_PHASES, ErasureStep } from '@memdb/protocol';
import type { ManagerContext } from '../../context.js';
import { idempotencyHeader } from '../../requests/schemas.js';
import { runAction } from '../action.js';
import type { Api } from '../environment.js';
import { noBody, noQuery, responses, route } from '../route-parts.js';

const TIMEOUT_MS = 5000;

const compactionSchema = z
  .object({
    nodes: z.array(
      z.object({
        node: z.number().int(),
        phase: z.enum([...ERASURE_PHASES, 'away']),
        left: z.number().openapi({ description: 'keys while it is releasing, and bytes while it is rewriting' }),
        unreached: z
          .array(z.number().int())
          .readonly()
          .openapi({ description: 'the replicas that may have missed what it has released' }),
        erasedUpToMs: z.number().nullable().openapi({ description: 'its files have no value that had gone by then' }),
      }),
    ),
  })
  .openapi('Compaction');

const beginRoute = route({
  method: 'post',
  path: '/compaction',
  operationId: 'compact',
  summary: 'Begins to erase deleted, overwritten and expired values from the files of all nodes',
  middleware: noBody,
  request: { query: noQuery, headers: idempotencyHeader },
  responses: responses(compactionSchema, 'it has begun on the nodes that are not away'),
});

const progressRoute = route({
  method: 'get',
  path: '/compaction',
  operationId: 'getCompaction',
  summary: 'How far each node is with its erasure, and up to when it has erased',
  responses: responses(compactionSchema, 'each node'),
});

export function registerCompaction(api: Api, context: ManagerContext): void {
  const { link, world, watcher, stopping } = context;
  const asking = () => ({ client: link.open, timeoutMs: TIMEOUT_MS });
  let latest = 0;
  const act = async (): Promise<object> => {
    const nodes = await beginCompaction(asking());
    const own = ++latest;
    const pause = async (ms: number): Promise<void> => {
      await new Promise<void>((resolve) => world.after(ms, resolve));
      if (stopping.aborted || own !== latest) throw new Error('this compaction is no longer driven from here');
    };
    // Without this manager the nodes go on by themselves, and the other route shows how each has ended.
    finishCompaction(nodes, { ...asking(), nowMs: () => world.monotonicMs(), pause, onProgress: () => {} }).catch(
      () => {},
    );
    return { nodes };
  };
  api.openapi(beginRoute, async (request) => (await runAction(request, context, { name: 'compact', act })) as never);
  api.openapi(progressRoute, async (request) => {
    const numbers = watcher.nodes.map(({ number }) => number);
    return request.json({ nodes: await askForErasure(asking(), numbers, ErasureStep.report) }, 200);
  });
}
