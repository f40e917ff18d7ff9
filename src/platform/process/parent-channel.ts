/** A status message from a child process (a node or the web manager) to its parent (`memdb dev` or the supervisor). */
export type NodeReport =
  /** The child process has started to accept connections. */
  | { readonly kind: 'started' }
  | { readonly kind: 'serving'; readonly id: string; readonly number: number }
  | { readonly kind: 'listening'; readonly url: string }
  /** The web manager has reached the cluster's nodes. */
  | { readonly kind: 'connected' }
  | { readonly kind: 'waiting'; readonly reason: string }
  /** The node is no longer a cluster member and is shutting down. `isOrderly` is true if it left on request. */
  | {
      readonly kind: 'departed';
      readonly message: string;
      readonly isOrderly: boolean;
      readonly isEmpty: boolean;
      readonly serverStays: boolean;
    }
  | { readonly kind: 'failed'; readonly code?: string; readonly message: string };

/** The IPC channel from a node to the process that started it. A node started by hand has none. */
export interface ParentChannel {
  send(report: NodeReport): void;
  /** Calls `callback` when the parent is gone, however it ended. */
  onGone(callback: () => void): void;
  /** Disconnects from the parent, so that the open channel does not keep this process alive. */
  close(): void;
}

/** The channel to the parent, or undefined when there is none. */
export function openParentChannel(): ParentChannel | undefined {
  if (process.send === undefined) return undefined;
  return {
    send: (report) => {
      if (process.connected) process.send?.(report, undefined, undefined, () => {});
    },
    onGone: (callback) => void (process.connected ? process.once('disconnect', callback) : setImmediate(callback)),
    close: () => {
      process.removeAllListeners('disconnect');
      if (process.connected) process.disconnect?.();
    },
  };
}

const REPORT_KINDS: readonly string[] = ['serving', 'listening', 'connected', 'waiting', 'departed', 'failed'];

export function isNodeReport(message: unknown): message is NodeReport {
  if (typeof message !== 'object' || message === null || !('kind' in message)) return false;
  return typeof message.kind === 'string' && REPORT_KINDS.includes(message.kind);
}
