package memdb.client;

import static memdb.client.Checks.result;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** The range of answered ids that serial writes carry. */
class AnsweredIdsTest extends WithFakeNodes {
  private record Write(CompletableFuture<Void> done, FakeNode.Asked asked, long sequence, long above, long upTo) {
    void confirm() {
      asked.confirm();
      result(done);
    }

    /** Whether this request reports each of the others as answered. */
    List<Boolean> reports(Write... others) {
      return List.of(others).stream().map(other -> other.sequence > above && other.sequence <= upTo).toList();
    }
  }

  private Write write() {
    CompletableFuture<Void> done = async.delete("k", Consistency.SERIAL);
    FakeNode.Asked asked = asked(1);
    BodyReader body = new BodyReader(asked.body(), 5, asked.body().length);
    long sequence = body.u53();
    body.skip(8);
    boolean hasRange = (asked.body()[1] & Wire.OPTION_ANSWERED) != 0;
    return body.finish(new Write(done, asked, sequence, hasRange ? body.u53() : 0, hasRange ? body.u53() : 0));
  }

  @Test
  void theRangeHasNoIdThatIsOpenOrWasRetried() {
    connect(2);
    Write first = write();
    first.confirm();
    Write slow = write();
    Write quick = write();
    quick.confirm();
    Write next = write();
    assertEquals(List.of(true, false, false), next.reports(first, slow, quick));
    next.confirm();
    slow.asked().refuse(ErrorCode.TIMEOUT, Outcome.UNKNOWN);
    asked(2).confirm();
    result(slow.done());
    Write last = write();
    assertEquals(List.of(false, true, true, false), last.reports(slow, quick, next, last));
    last.confirm();
  }

  /** The body of a tryAdd that follows an answered write. */
  private byte[] bodyOfAdd() {
    cluster = new FakeCluster(1, 1);
    result(open(MemDb.builder(FakeCluster.url(cluster.nodes))));
    write().confirm();
    async.counter("c").tryAdd(1, 5);
    return asked(1).body();
  }

  @Test
  void anAddHasTheRangeBeforeItsMaximum() {
    byte[] bytes = bodyOfAdd();
    assertEquals(Wire.OPTION_OPERATION | Wire.OPTION_ANSWERED, bytes[1]);
    BodyReader body = new BodyReader(bytes, 13, bytes.length);
    long sequence = body.u53();
    body.skip(8);
    assertEquals(List.of(0L, sequence - 1, 5L), List.of(body.u53(), body.u53(), body.u53()));
  }
}
