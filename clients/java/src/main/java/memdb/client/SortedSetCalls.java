package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalLong;
import java.util.function.Function;

/** Builds the calls of {@link SortedSetOf} and {@link AsyncSortedSetOf}. */
final class SortedSetCalls<T> extends CollectionCalls<T> {
  SortedSetCalls(Home home, byte[] key, Elements<T> elements) {
    super(home, key, elements, "zcard");
  }

  Call<Boolean> add(T member, double score, Option[] options) {
    return execute(command("zadd").score(score).element(member), Resp::bool, options);
  }

  Call<Long> addMany(Map<T, Double> scores, Option[] options) {
    Command<T> command = command("zadd");
    Arguments.given("map of scores", scores)
        .forEach((member, score) -> command.score(Arguments.given("score", score)).element(member));
    return executeUnlessEmpty(command, options);
  }

  Call<Double> increment(T member, double amount, Option[] options) {
    return execute(command("zincrby").score(amount).element(member), Resp::score, options);
  }

  Call<Boolean> delete(T member, Option[] options) {
    return execute(command("zrem").element(member), Resp::bool, options);
  }

  Call<Long> deleteMany(Collection<T> members, Option[] options) {
    return executeUnlessEmpty(command("zrem").elements(members), options);
  }

  Call<Long> deleteByScore(double min, double max, Option[] options) {
    return execute(command("zremrangebyscore").score(min).score(max), Resp::integer, options);
  }

  Call<OptionalDouble> score(T member, Option[] options) {
    Function<Resp, OptionalDouble> read =
        reply -> reply.optional(Resp::score).map(OptionalDouble::of).orElse(OptionalDouble.empty());
    return query(command("zscore").element(member), read, options);
  }

  Call<OptionalLong> rank(T member, Option[] options) {
    return query(command("zrank").element(member), SortedSetCalls::position, options);
  }

  Call<OptionalLong> reverseRank(T member, Option[] options) {
    return query(command("zrevrank").element(member), SortedSetCalls::position, options);
  }

  Call<Long> countByScore(double min, double max, Option[] options) {
    return query(command("zcount").score(min).score(max), Resp::integer, options);
  }

  Call<List<ScoredMember<T>>> range(long first, long last, Option[] options) {
    return listRange(command("zrange").add(first).add(last), options);
  }

  Call<List<ScoredMember<T>>> reverseRange(long first, long last, Option[] options) {
    return listRange(command("zrevrange").add(first).add(last), options);
  }

  Call<List<ScoredMember<T>>> rangeByScore(double min, double max, int offset, int limit, Option[] options) {
    return listRange(limited(command("zrangebyscore").score(min).score(max), offset, limit), options);
  }

  Call<List<ScoredMember<T>>> reverseRangeByScore(double min, double max, int offset, int limit, Option[] options) {
    return listRange(limited(command("zrevrangebyscore").score(max).score(min), offset, limit), options);
  }

  Call<Optional<ScoredMember<T>>> popMin(Option[] options) {
    return execute(command("zpopmin"), reply -> members(reply).stream().findFirst(), options);
  }

  Call<Optional<ScoredMember<T>>> popMax(Option[] options) {
    return execute(command("zpopmax"), reply -> members(reply).stream().findFirst(), options);
  }

  Cursor<ScoredMember<T>> scan(Option[] options) {
    return scanMembers("zscan", this::members, options);
  }

  private Command<T> limited(Command<T> range, int offset, int limit) {
    return range.word("limit").count("offset", offset).count("limit", limit);
  }

  private Call<List<ScoredMember<T>>> listRange(Command<T> range, Option[] options) {
    return query(range.word("withscores"), this::members, options);
  }

  private List<ScoredMember<T>> members(Resp reply) {
    return reply.pairs(pair -> new ScoredMember<>(element(pair), pair.score()));
  }

  private static OptionalLong position(Resp reply) {
    return reply.optional(Resp::integer).map(OptionalLong::of).orElse(OptionalLong.empty());
  }
}
