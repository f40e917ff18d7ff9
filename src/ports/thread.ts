/**
 * A thread of this process that answers requests in their order, and fails rather than skip one. It shares no memory
 * with the node.
 */
export interface Thread<Request> {
  /** The buffers in `moved` go to the thread without a copy, and must not be used here afterwards. */
  post(request: Request, moved?: readonly ArrayBuffer[]): void;
  /** Terminates the thread at once. No event follows. */
  end(): void;
}

export interface ThreadEvents<Reply> {
  /** The thread is ready for its first request. */
  readonly onReady: () => void;
  readonly onReply: (reply: Reply) => void;
  /** The thread has exited unexpectedly or has lost a message, and answers nothing more. */
  readonly onFailed: (error: Error) => void;
}
