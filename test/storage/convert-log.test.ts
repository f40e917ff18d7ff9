import test, { type ExecutionContext } from 'ava';
import type { EncryptionKey, EncryptionKeys } from '../../src/model/file-cipher.js';
import { convertLog } from '../../src/storage/encryption/convert-log.js';
import { requireUsableKeys } from '../../src/storage/encryption/stored-files.js';
import { END_NOTE_PATH } from '../../src/storage/log/end-note.js';
import { isManifestMarked, MANIFEST_PATH } from '../../src/storage/log/manifest.js';
import { checkOlderReleaseRefuses, convertUntilCrash } from '../harness/simulator/faults/key-changes.js';
import { allowEncryption, SIM_ENCRYPTION_KEYS } from '../harness/simulator/world/sim-encryption.js';
import { RecordingTelemetry } from '../harness/simulator/world/sim-telemetry.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const [ONE, OTHER] = SIM_ENCRYPTION_KEYS.all;
const KEYS = 150;
const valueOfKey = (key: number): string => `canary ${key} `.repeat(200);

function keyFile(...lines: (EncryptionKey | undefined)[]): EncryptionKeys {
  return { current: lines[0], all: lines.filter((key) => key !== undefined), source: 'my.key' };
}

function openWith(world: StorageWorld, keys: EncryptionKeys): void {
  const telemetry = new RecordingTelemetry(world.world.clock('n1'));
  world.wrapDisk = (disk) => convertLog(disk, keys, world.world.random, telemetry);
  world.open();
}

/** A running store with compressed, sealed, active and prepared files. */
function filledLog(key: EncryptionKey | undefined): StorageWorld {
  const world = new StorageWorld(1, { compression: true }, allowEncryption);
  world.close();
  openWith(world, keyFile(key));
  for (let at = 0; at < KEYS; at++) {
    world.set(`name ${at}`, valueOfKey(at), at + 1);
    world.settle();
    if (at === KEYS / 2) world.run();
  }
  return world;
}

function checkWhole(t: ExecutionContext, world: StorageWorld, key: EncryptionKey | undefined): void {
  t.true(Array.from({ length: KEYS }).every((_, at) => world.get(`name ${at}`) === valueOfKey(at)));
  const contents = world.image.paths().map((path) => Buffer.from(world.image.file(path)?.content() ?? []));
  t.is(
    contents.some((bytes) => bytes.includes('canary') || bytes.includes('name 1')),
    key === undefined,
  );
  t.is(isManifestMarked(world.image.file(MANIFEST_PATH)?.content() as Uint8Array), key !== undefined);
}

for (const [title, from, to] of [
  ['turned on', undefined, ONE],
  ['given another key', ONE, OTHER],
  ['turned off', ONE, undefined],
] as const)
  test(`a crash at any step loses nothing while encryption is ${title}, also if the operator then goes back`, (t) => {
    const world = filledLog(from);
    const {
      image,
      world: { random },
    } = world;
    world.crash({ powerLoss: true });
    t.true(image.paths().some((path) => path.includes('.lz4')));
    const before = image.backup();
    let steps = 0;
    for (let isCut = true; isCut; steps++) {
      for (const [losesPower, first, second] of [
        [true, to, from],
        [false, to, from],
        [true, from, to],
      ] as const) {
        image.restore(before);
        isCut = convertUntilCrash(image, keyFile(to, from), random, steps);
        if (losesPower) image.losePower();
        checkOlderReleaseRefuses('n1', image);
        openWith(world, keyFile(first, second));
        world.set('later', 'value', KEYS + 1);
        world.settle();
        world.crash({ powerLoss: true });
        openWith(world, keyFile(first));
        checkWhole(t, world, first);
        t.is(world.get('later'), 'value');
        world.crash({ powerLoss: true });
      }
    }
    t.true(steps > 15, `${steps}`);
  });

test('a log is not opened or changed without its key', (t) => {
  const world = filledLog(ONE);
  world.crash({ powerLoss: false });
  const before = world.image.backup();
  for (const [keys, has] of [
    [keyFile(), 'no key'],
    [keyFile(undefined, OTHER), `only key ${OTHER.id}`],
    [keyFile(OTHER), `only key ${OTHER.id}`],
  ] as const) {
    const message = new RegExp(`is encrypted with key ${ONE.id}, and my.key has ${has}\\. Nothing was changed`);
    t.throws(() => openWith(world, keys), { code: 'no-key', message });
    t.deepEqual(world.image.backup(), before);
  }
});

test('an encrypted log without its manifest is damaged, whether encryption stays on or is turned off', (t) => {
  const world = filledLog(ONE);
  world.crash({ powerLoss: false });
  for (const path of [MANIFEST_PATH, END_NOTE_PATH]) world.image.remove(path);
  for (const keys of [keyFile(ONE), keyFile(undefined, ONE)])
    t.throws(() => openWith(world, keys), { code: 'corrupt' });
});

test('a conversion needs room for one file, and changes nothing without it', (t) => {
  const world = filledLog(undefined);
  world.close();
  const { image } = world;
  const largest = Math.max(...image.paths().map((path) => image.file(path)?.size ?? 0));
  image.behaviour.capacityBytes = image.usedBytes() + largest - 1;
  const contents = () => image.paths().map((path) => [path, `${image.file(path)?.content().subarray(0, 99)}`]);
  const before = contents();
  t.like(
    t.throws(() => openWith(world, keyFile(ONE))),
    { kind: 'full' },
  );
  t.deepEqual(contents(), before);
  image.behaviour.capacityBytes += 64 * 1024 + 1;
  openWith(world, keyFile(ONE));
  checkWhole(t, world, ONE);
});

test('a doubtful first line converts no log and begins none, but a log that is stored so goes on', (t) => {
  for (const [stored, other] of [
    [ONE, undefined],
    [undefined, ONE],
  ]) {
    const log = filledLog(stored);
    log.crash({ powerLoss: false });
    const disks = Object.fromEntries(['n1', 'new'].map((host) => [host, log.world.createPorts(host).disk]));
    const start =
      (host: string, ...lines: (EncryptionKey | undefined)[]) =>
      () =>
        requireUsableKeys(disks[host], { ...keyFile(...lines), doubt: 'it is doubtful' });
    t.notThrows(start('n1', stored, other));
    t.throws(start('n1', other, stored), { code: 'no-key', message: /doubtful/ });
    t.throws(start('new', stored), { code: 'no-key', message: /doubtful/ });
  }
});

test('a power cut that tears an append leaves the synced record whose last block it has encrypted again', (t) => {
  for (let seed = 1; seed <= 200; seed++) {
    const world = new StorageWorld(seed, {}, allowEncryption);
    world.crash({ powerLoss: true });
    openWith(world, keyFile(ONE));
    const value = 'x'.repeat(seed % 61);
    world.set('first', value, 1);
    world.settle();
    world.set('second', 'y'.repeat(40), 2);
    world.store.commit();
    world.crash({ powerLoss: true });
    openWith(world, keyFile(ONE));
    t.is(world.get('first'), value, `seed ${seed}`);
  }
});
