import type { ClientProtocol, ReportedConnection } from '@memdb/protocol';

/** The connection of a client or an operator to this node, in either protocol. */
export interface ClientConnection {
  readonly protocol: ClientProtocol;
  /** The id of the key with which the client has authenticated; empty before. */
  readonly clientKey: string;
  /** The Redis command that the connection began last; undefined in MemDB's own protocol. */
  readonly command: string | undefined;
  /** Whether it only looks at the data for an operator. Its calls then make no key count as hot. */
  readonly inspects?: boolean;
  describe(): ReportedConnection;
  /** Closes the connection at once. Requests that are in flight get no reply. */
  close(reason: string): void;
}
