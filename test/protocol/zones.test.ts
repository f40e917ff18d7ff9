import { formatUrl, parseUrl, RoundTripTime, rankZones, sortPreferenceLists } from '@memdb/protocol';
import test from 'ava';

const ranksOf = (roundTripsMs: Record<string, number>, ownZone?: string): object =>
  Object.fromEntries(rankZones(new Map(Object.entries(roundTripsMs)), ownZone));

test('a round-trip time ignores slow samples until all recent ones are slow', (t) => {
  const roundTrip = new RoundTripTime();
  t.false(roundTrip.isMeasured);
  roundTrip.addSample(2);
  for (let count = 0; count < 7; count++) roundTrip.addSample(50 + count);
  t.is(roundTrip.ms, 2);
  roundTrip.addSample(90);
  t.is(roundTrip.ms, 50);
});

test('zones with similar round trips share a rank, the own zone is first, and unmeasured zones are last', (t) => {
  const roundTripsMs = { e: Number.POSITIVE_INFINITY, d: 48, c: 40, b: 0.9, a: 0.2, f: Number.POSITIVE_INFINITY };
  t.deepEqual(ranksOf(roundTripsMs), { a: 0, b: 0, c: 1, d: 1, e: 2, f: 2 });
  t.deepEqual(ranksOf(roundTripsMs, 'd'), { d: 0, a: 1, b: 1, c: 2, e: 3, f: 3 });
  t.deepEqual(ranksOf(roundTripsMs, 'elsewhere'), ranksOf(roundTripsMs));
});

test('sorting preference lists by rank keeps the order of equally near replicas', (t) => {
  const lists = Uint16Array.of(3, 1, 2, 1, 2, 3);
  t.deepEqual([...sortPreferenceLists(lists, 3, (node) => (node === 2 ? 0 : 1))], [2, 3, 1, 2, 1, 3]);
  t.deepEqual([...lists], [3, 1, 2, 1, 2, 3]);
});

test('a URL may name the zone of the client, but not an empty one', (t) => {
  const url = `memdb://app:${'A'.repeat(43)}@host:10000/?zone=`;
  t.is(parseUrl(`${url}eu-west-1a`).zone, 'eu-west-1a');
  t.is(formatUrl(parseUrl(`${url}rack%201`)), `${url}rack%201`);
  t.throws(() => parseUrl(url), { message: /zone in the URL must be the name of a zone/ });
});
