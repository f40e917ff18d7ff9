import type { ErrorCodeName } from '@memdb/protocol';

/** A request of another node, which is answered once: at once or later. */
export interface PeerRequest {
  readonly opcode: number;
  /** The correlation id that the other node chose. */
  readonly correlation: number;
  answer(body: Uint8Array): void;
  refuse(code: ErrorCodeName, message: string): void;
}
