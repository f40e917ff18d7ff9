import { isUtf8 } from 'node:buffer';
import type { ReplicaResponse } from '@memdb/client';
import type { DataContext } from '../../data/data-context.js';
import { getDataClient } from '../../data/data-context.js';
import { bytesOfAnswers } from '../../data/memory-budget.js';
import { keyParameter } from '../../requests/schemas.js';
import type { Api } from '../environment.js';
import { keyOf } from '../key-parameter.js';
import { asJson, responses, route } from '../route-parts.js';
import { quorumQuery, quorumSchema } from './data-schemas.js';
import { etagOf } from './versions.js';

const quorumRoute = route({
  method: 'get',
  path: '/v1/quorum/{key{[^]+}}',
  operationId: 'quorumGet',
  summary: 'The newest version of a key, and the answer of each replica',
  request: { params: keyParameter, query: quorumQuery },
  responses: responses(quorumSchema, 'the versions, also if the key is absent'),
});

export function registerQuorumGet(api: Api, context: DataContext): void {
  api.openapi(quorumRoute, async (request) => {
    const { replies = 'quorum', ...query } = request.req.valid('query');
    const db = await getDataClient(context, request.get('principal'));
    const result = await db.quorumGet(keyOf(request.req.valid('param'), query), {
      replies: replies === 'quorum' || replies === 'all' ? replies : Number(replies),
    });
    const { agreed, expiresAt } = result;
    context.budget.reserve(request.env?.outgoing, bytesOfAnswers(result));
    const answers = result.responses.map((one) => ({ node: one.node, ...fieldsOf(one), code: one.error?.code }));
    return request.json(
      asJson({ ...fieldsOf(result), expiresAt: expiresAt?.toISOString(), agreed, responses: answers }),
      200,
    );
  });
}

function fieldsOf({ value, bytes, stamp }: Pick<ReplicaResponse, 'value' | 'bytes' | 'stamp'>) {
  const content =
    bytes === undefined || isUtf8(bytes) ? { value } : { valueBase64: Buffer.from(bytes).toString('base64') };
  return { ...content, etag: stamp && etagOf(stamp) };
}
