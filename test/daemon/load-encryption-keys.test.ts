import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { loadConfig } from '../../src/config/load-config.js';
import { loadEncryptionKeys } from '../../src/daemon/load-encryption-keys.js';
import type { CliIo } from '../../src/terminal/cli-io.js';
import { read } from '../docs/repository-files.js';
import { temporaryDirectory } from '../system/e2e/memdb-process.js';

test("the unit's lines for a credential give a node its key, without a warning about the mode that systemd sets", (t) => {
  const unit = read('etc/memdb/memdb.service');
  const [[credential, name], [variable, setting, path]] = [
    /LoadCredentialEncrypted=(\S+):\S+/.exec(unit) ?? [],
    /Environment=(\w+)=(%d\S+)/.exec(unit) ?? [],
  ];
  t.true(read('docs/reference/encryption.md').includes(`${credential}\n${variable}\n`));
  t.regex(unit, /^LimitCORE=0$/m);
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, name), 'ab'.repeat(32));
  chmodSync(join(directory, name), 0o440);
  const environment = { [setting]: path.replace('%d', directory) };
  const { config } = loadConfig({ environment, machine: { hostName: 'host' } });
  const load = (own: CliIo['environment']) =>
    loadEncryptionKeys(config, { readFile: (file) => readFileSync(file), environment: own } as Partial<CliIo> as CliIo);
  const { keys, warnings } = load({ CREDENTIALS_DIRECTORY: directory });
  t.deepEqual(keys.current?.secret, new Uint8Array(32).fill(0xab));
  t.notRegex(warnings.join(), /other users/);
  t.regex(load({}).warnings.join(), /other users/);
});
