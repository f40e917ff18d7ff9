import type { ErrorCodeName } from '@memdb/protocol';

/** An incoming request from another node. It is answered exactly once, immediately or later. */
export interface PeerRequest {
  readonly opcode: number;
  /** The correlation id that the other node chose. */
  readonly correlation: number;
  answer(body: Uint8Array): void;
  refuse(code: ErrorCodeName, message: string): void;
}
