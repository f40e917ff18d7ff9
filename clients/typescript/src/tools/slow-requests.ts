import type { ClientProtocol } from '@memdb/protocol';
import type { Client } from '../client.js';
import type { OperationOptions } from '../options.js';
import { askNodes, type MissingNode } from './ask-nodes.js';
import { type ShownKey, showReportedKey } from './shown-key.js';

/** Its `key` is empty if the request was about a whole database. */
export type SlowRequest = ShownKey & {
  /** The node that the client has sent it to. */
  readonly node: number;
  readonly id: number;
  readonly atMs: number;
  readonly tookMs: number;
  readonly operation: string;
  readonly stages: string;
  readonly error: string | undefined;
  readonly clientKey: string;
  readonly clientName: string;
  readonly address: string;
  readonly protocol: ClientProtocol;
};

export type ClusterSlowRequests = {
  /** The setting `log.slow`. */
  readonly thresholdMs: number;
  /** Newest first. */
  readonly requests: SlowRequest[];
  readonly missing: MissingNode[];
};

export async function clusterSlowRequests(client: Client, options?: OperationOptions): Promise<ClusterSlowRequests> {
  const { answers, missing } = await askNodes(client, (node) => client.admin.slowRequests(node, options));
  const requests = answers.flatMap(({ node, answer }) =>
    answer.requests.map((request): SlowRequest => {
      const { id, atMs, operation, stages, error, clientKey, clientName, address, protocol } = request;
      const tookMs = Math.round(request.tookMs * 10) / 10;
      const sender = { clientKey, clientName, address, protocol };
      return { node, id, atMs, tookMs, operation, ...showReportedKey(request), stages, error, ...sender };
    }),
  );
  requests.sort((one, other) => other.atMs - one.atMs);
  return { thresholdMs: answers[0]?.answer.thresholdMs ?? 0, requests, missing };
}
