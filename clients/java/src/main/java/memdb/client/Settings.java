package memdb.client;

import java.util.List;
import java.util.function.LongSupplier;

/**
 * How a client behaves, checked and with its defaults. {@code tls} is null for plain TCP, and {@code zone}
 * if none is named.
 */
record Settings(
    List<Address> seeds, String keyId, byte[] secret, Tls tls, long timeoutMs, long connectTimeoutMs,
    Consistency consistency, String zone, long token, int maxInFlight, int maxQueued, ClusterListener listener,
    KeyPrefix prefix, boolean repeatWrites, boolean waitForMajority, long silentAfterMs,
    LongSupplier nanoseconds) {}
