import { describeNodes } from '../../cluster/describe.js';
import { isServing } from '../../cluster/health.js';
import { killNode } from '../../cluster/kill-node.js';
import type { NodeView } from '../../cluster/node-view.js';
import type { ManagerContext } from '../../context.js';
import { ApiError } from '../../requests/problem.js';
import {
  idempotencyHeader,
  killedSchema,
  killQuery,
  nodeParameter,
  nodeSchema,
  nodesSchema,
} from '../../requests/schemas.js';
import { runAction } from '../action.js';
import type { Api } from '../environment.js';
import { noBody, noQuery, responses, route } from '../route-parts.js';

const listNodesRoute = route({
  method: 'get',
  path: '/nodes',
  operationId: 'listNodes',
  summary: 'All nodes, dead and unreachable ones too, with since when and why',
  responses: responses(nodesSchema, 'in the order of their numbers'),
});

const getNodeRoute = route({
  method: 'get',
  path: '/nodes/{id}',
  operationId: 'getNode',
  summary: 'One node',
  request: { params: nodeParameter, query: noQuery },
  responses: responses(nodeSchema, 'the node'),
});

const killNodeRoute = route({
  method: 'post',
  path: '/nodes/{id}/kill',
  operationId: 'killNode',
  summary: 'Ends the process of a node at once; what it owns stays its own',
  middleware: noBody,
  request: { params: nodeParameter, query: killQuery, headers: idempotencyHeader },
  responses: responses(killedSchema, 'when it ended, and when the cluster noticed'),
});

/** Finds the node whose number or UUID is `id`. Throws ApiError `no-such-node` if there is none. */
export function requireNode({ watcher }: ManagerContext, id: string): NodeView {
  const node = watcher.node(id);
  if (node !== undefined) return node;
  const known = watcher.nodes.map(({ number }) => number).join(', ');
  throw new ApiError(404, 'no-such-node', `There is no node "${id}"; the cluster has ${known || 'not answered yet'}.`);
}

export function registerNodes(api: Api, context: ManagerContext): void {
  const { watcher, world, link } = context;
  api.openapi(listNodesRoute, (request) => request.json({ nodes: describeNodes(watcher, world.wallMs()) }, 200));
  api.openapi(getNodeRoute, (request) => {
    const { number } = requireNode(context, request.req.valid('param').id);
    const node = describeNodes(watcher, world.wallMs()).find((candidate) => candidate.number === number);
    if (node === undefined) throw new Error(`invariant: node ${number} is listed`);
    return request.json(node, 200);
  });
  api.openapi(killNodeRoute, async (request) => {
    const { id } = request.req.valid('param');
    const graceful = request.req.valid('query').graceful === 'true';
    return (await runAction(request, context, () => {
      const node = requireNode(context, id);
      const others = watcher.nodes.filter((other) => other.number !== node.number && isServing(other));
      const act = (): Promise<object> => killNode(link.open, world, node, others, graceful);
      return { name: graceful ? 'graceful kill' : 'kill', node: node.number, act };
    })) as never;
  });
}
