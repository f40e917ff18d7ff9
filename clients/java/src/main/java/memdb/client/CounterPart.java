package memdb.client;

import java.time.Instant;
import java.util.Optional;

/**
 * The adds to a counter that expire at one time, or never.
 *
 * @param value their sum
 * @param expiresAt when they stop counting; empty for never
 */
public record CounterPart(long value, Optional<Instant> expiresAt) {}
