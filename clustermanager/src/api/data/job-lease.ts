import { z } from '@hono/zod-openapi';
import { badRequest } from '../../requests/problem.js';

/** What a worker gets with a job, and brings back to any manager. It grants nothing, since the nodes check the rights to the space. */
export interface JobLease {
  /** With one character for each byte. */
  readonly space: string;
  readonly id: Uint8Array;
  readonly token: number;
  readonly leaseMs: number;
  readonly policy: { readonly attempts: number; readonly backoffMs: number };
}

const whole = z.int().min(0);
const partsSchema = z.tuple([z.string(), z.string().min(1), z.hex().length(32), whole, whole, whole, whole]);

export function encodeLease(queue: string, { space, id, token, leaseMs, policy }: JobLease): string {
  const parts = [queue, space, Buffer.from(id).toString('hex'), token, leaseMs, policy.attempts, policy.backoffMs];
  return Buffer.from(JSON.stringify(parts)).toString('base64url');
}

/** Throws ApiError. */
export function decodeLease(queue: string, text: string): JobLease {
  try {
    const [name, space, id, token, leaseMs, attempts, backoffMs] = partsSchema.parse(
      JSON.parse(Buffer.from(text, 'base64url').toString()),
    );
    if (name === queue) return { space, id: Buffer.from(id, 'hex'), token, leaseMs, policy: { attempts, backoffMs } };
  } catch {
    // It is refused below.
  }
  throw badRequest('lease: it is the lease of a job that a take in this queue has returned.');
}
