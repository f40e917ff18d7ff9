package memdb.client;

import java.time.Duration;
import java.util.Optional;

/**
 * The result of {@link Counter#tryAdd}.
 *
 * @param added whether the amount fitted, and counts
 * @param remaining how much more fits now
 * @param retryAfter after how long the amount will fit, unless others add meanwhile; zero if it was added, and empty if
 *     it never will fit
 */
public record TryAddResult(boolean added, long remaining, Optional<Duration> retryAfter) {}
