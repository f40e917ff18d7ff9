import type { ApplicationsReport } from '@memdb/protocol';
import test from 'ava';
import type { RegistryView } from '../../src/provisioning/application-registry.js';
import { redisEndpointOf, singleNodeAdvice } from '../../src/provisioning/redis-url.js';

function report(host: string, ports: object = {}): ApplicationsReport {
  const redisPorts = { name: 'memdb', isEncrypted: true, ...ports };
  return { redis: { host, port: 6379, isEncrypted: true }, redisPorts } as ApplicationsReport;
}

function adviceFor(...reports: ApplicationsReport[]): string | undefined {
  const nodes = reports.map((_, at) => ({ number: at + 1, uuid: `${at}`.repeat(32) }));
  const byNode = new Map(reports.map((one, at) => [at + 1, one]));
  return singleNodeAdvice('shop', { byNode, topology: { nodes } } as unknown as RegistryView);
}

test('the URL for Redis clients names the load balancer, as soon as one node knows it', (t) => {
  const reports = [report('db1'), report('db2', { loadBalancer: '[fd00::1]:6380' })];
  t.deepEqual(redisEndpointOf(reports), { host: 'fd00::1', port: 6380, isEncrypted: true });
  t.is(adviceFor(...reports), undefined);
  t.like(redisEndpointOf([report('db1'), report('db2')]), { host: 'db1' });
});

test('a URL that names one of several machines comes with what to use instead', (t) => {
  t.regex(
    `${adviceFor(report('db1', { sentinel: 'db1:26379' }), report('db2'))}`,
    /names only db1, .* Sentinel \(memdb redis-url --app shop --sentinel\), .* redis\.load_balancer$/,
  );
  t.regex(`${adviceFor(report('db1'), report('db2'))}`, /set redis\.sentinel_listen, then/);
  t.is(adviceFor(report('db1')), undefined);
  t.is(adviceFor(report('127.0.0.1'), report('127.0.0.1')), undefined);
});
