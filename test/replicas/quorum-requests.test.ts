import test from 'ava';
import { QuorumRequest, QuorumRequests, type QuorumRequestsOptions } from '../../src/replicas/quorum-requests.js';

class Table extends QuorumRequests<QuorumRequest> {
  protected override onReplicaFailed(): void {}
}

test('a correlation id finds its quorum request, however many are in flight and however long one waits', (t) => {
  const table = new Table({} as QuorumRequestsOptions);
  const requests = Array.from({ length: 200 }, () => new QuorumRequest());
  const seen = new Set<number>();
  for (let round = 0; round < 50; round++) {
    // The first half is begun once, and not answered.
    for (const request of round === 0 ? requests : requests.slice(100)) {
      const earlier = request.id;
      table.begin(request);
      t.false(seen.has(request.id));
      seen.add(request.id);
      if (earlier !== 0) t.is(table.find(earlier), undefined);
    }
    for (const request of requests) t.is(table.find(request.id), request);
  }
  t.is(table.inFlightCount, 200);
  const [{ id }] = requests;
  table.forget(requests[0]);
  table.forget(requests[0]);
  t.is(table.inFlightCount, 199);
  t.is(table.find(id), undefined);
  t.is(table.find(0), undefined);
});
