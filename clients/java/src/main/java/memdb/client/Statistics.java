package memdb.client;

/**
 * Totals since the client was made, and its current load. Each key of a batch counts as an operation, and so does
 * each attempt of a serial operation, each page of a scan and each request of a watch.
 *
 * @param operations operations that were begun
 * @param succeeded operations that succeeded
 * @param notApplied operations that failed without an effect
 * @param unknown operations that failed, and may have been applied
 * @param retries attempts after the first one of an operation
 * @param connectionsLost connections that ended after they had been up
 * @param reconnects connections after the first one to each node
 * @param inProgress calls that have not ended
 * @param queued operations that wait in the client for a connection, for room on one, or for earlier calls
 * @param connections connections that take requests
 */
public record Statistics(
    long operations, long succeeded, long notApplied, long unknown, long retries, long connectionsLost,
    long reconnects, int inProgress, int queued, int connections) {}
