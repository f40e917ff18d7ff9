import test from 'ava';
import { loadConfig } from '../../src/config/load-config.js';
import { planReload } from '../../src/daemon/reload.js';

function config(text: string) {
  return loadConfig({ file: { name: 'memdb.toml', text }, machine: { hostName: 'h' } }).config;
}

test('a reload applies limits, log level and keys file; other settings need a restart', (t) => {
  const before = config('');
  const wanted = config(
    '[node]\nweight = 2\n[auth]\nkeys_file = "/k"\n[limits]\nmax_connections = 5\n[log]\nlevel = "debug"\nformat = "pretty"\n',
  );
  const plan = planReload(before, wanted);
  t.deepEqual(plan.applied, ['auth.keys_file', 'limits.max_connections', 'log.level']);
  t.deepEqual(plan.needRestart, ['node.weight', 'log.format']);
  t.is(plan.config.limits.connectionsMax, 5);
  t.is(plan.config.log.level, 'debug');
  t.is(plan.config.log.format, 'json');
  t.is(plan.config.node.weight, 1);
});

test('every reload lists the settings that still need a restart', (t) => {
  const wanted = config('[node]\nweight = 2\n');
  const once = planReload(config(''), wanted);
  t.deepEqual(planReload(once.config, wanted).needRestart, ['node.weight']);
  t.deepEqual(planReload(once.config, wanted).applied, []);
});

test('a reload changes the memory limit, unless it was checked against a policy that needs a restart', (t) => {
  const before = config('[storage]\nmax_memory = "1GiB"\neviction = "lru"\n');
  const raised = planReload(before, config('[storage]\nmax_memory = "2GiB"\neviction = "lru"\n'));
  t.like(raised, { applied: ['storage.max_memory'], config: { storage: { memoryBytesMax: 2 ** 31 } } });
  t.deepEqual(raised.needRestart, []);
  const lifted = planReload(before, config(''));
  t.deepEqual(lifted.needRestart, ['storage.max_memory', 'storage.eviction']);
  t.is(lifted.config.storage.memoryBytesMax, 2 ** 30);
});
