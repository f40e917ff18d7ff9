package memdb.client;

/**
 * A member of a {@link SortedSetOf}.
 *
 * @param <T> the type of the member
 * @param member the member
 * @param score its score
 */
public record ScoredMember<T>(T member, double score) {}
