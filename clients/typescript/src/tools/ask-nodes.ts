import { MemDbError } from '@memdb/protocol';
import type { Client } from '../client.js';

/** A node whose part of a report is missing. */
export type MissingNode = { readonly node: number; readonly reason: string };

export interface NodeAnswers<Answer> {
  readonly answers: readonly { readonly node: number; readonly answer: Answer }[];
  readonly missing: MissingNode[];
}

/** Asks every node at once. Throws the first node's error if none answers. */
export async function askNodes<Answer>(
  client: Client,
  ask: (node: number) => Promise<Answer>,
): Promise<NodeAnswers<Answer>> {
  await client.ready();
  const outcomes = await Promise.all(
    (client.topology?.nodes ?? []).map(async ({ number: node }) => {
      try {
        return { node, answer: await ask(node) };
      } catch (error) {
        if (!(error instanceof MemDbError)) throw error;
        return { node, error };
      }
    }),
  );
  const answers = outcomes.flatMap((outcome) => (outcome.error === undefined ? [outcome] : []));
  const failures = outcomes.flatMap((outcome) => (outcome.error === undefined ? [] : [outcome]));
  if (answers.length === 0 && failures[0] !== undefined) throw failures[0].error;
  const missing = failures.map(({ node, error }) => ({
    node,
    reason: error.code === 'unavailable' ? 'it cannot be reached' : error.message,
  }));
  return { answers, missing };
}
