package memdb.client;

/**
 * What a {@link Space} holds.
 *
 * @param keys the number of its keys
 * @param bytes about what their names and values take, with the indexes, jobs and receipts
 * @param jobs the jobs in all states
 * @param receipts the results that {@link Job#once} has left
 */
public record SpaceSize(long keys, long bytes, long jobs, long receipts) {}
