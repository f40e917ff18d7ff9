import test, { type ExecutionContext } from 'ava';
import { blockFor, SystemTimers, takeTimerLatenessMs } from '../../src/platform/process/system-time.js';
import { type ContractWorld, DISTINCT_WORLDS } from './support/contract-world.js';

for (const [name, make] of DISTINCT_WORLDS) {
  const promise = (title: string, body: (world: ContractWorld, t: ExecutionContext) => Promise<void>) => {
    test.serial(`${name}: ${title}`, async (t) => {
      const world = make();
      t.teardown(() => world.dispose());
      await body(world, t);
    });
  };

  // After a stall of the machine, Node.js may fire the overdue timers in any order.
  promise('timers fire once, and never early', async ({ timers, clock, until }, t) => {
    const fired: number[] = [];
    const startMs = clock.monotonicMs();
    for (const delayMs of [40, 0, 20, 10.5, 30]) {
      timers.start(delayMs, () => {
        t.true(clock.monotonicMs() >= startMs + delayMs);
        fired.push(delayMs);
      });
    }
    await until(() => fired.length === 5);
    t.deepEqual(
      fired.sort((a, b) => a - b),
      [0, 10.5, 20, 30, 40],
    );
  });

  promise('timers of one delay fire in the order in which they were started', async ({ timers, until }, t) => {
    const fired: number[] = [];
    for (let index = 0; index < 20; index++) timers.start(5, () => fired.push(index));
    await until(() => fired.length === 20);
    t.deepEqual(fired, [...fired.keys()]);
  });

  promise(
    'a stopped timer does not fire, and stopping twice or too late does nothing',
    async ({ timers, until }, t) => {
      const fired: string[] = [];
      const stopped = timers.start(5, () => fired.push('stopped'));
      const kept = timers.start(5, () => fired.push('kept'));
      timers.stop(stopped);
      timers.stop(stopped);
      timers.start(20, () => fired.push('later'));
      await until(() => fired.includes('later'));
      timers.stop(kept);
      t.deepEqual(fired, ['kept', 'later']);
    },
  );

  promise('a timer may stop one that is due at the same moment', async ({ timers, until }, t) => {
    const fired: string[] = [];
    timers.start(5, () => {
      fired.push('first');
      timers.stop(second);
    });
    const second = timers.start(5, () => fired.push('second'));
    timers.start(20, () => fired.push('later'));
    await until(() => fired.includes('later'));
    t.deepEqual(fired, ['first', 'later']);
  });

  promise(
    'endOfTurn calls back after the current event and before later ones, also when nested',
    async ({ timers, until }, t) => {
      const order: string[] = [];
      timers.start(5, () => {
        timers.endOfTurn(() => {
          order.push('end 1');
          timers.endOfTurn(() => order.push('end 2'));
        });
        order.push('turn');
      });
      timers.start(400, () => order.push('next'));
      await until(() => order.includes('next'));
      t.deepEqual(order, ['turn', 'end 1', 'end 2', 'next']);
    },
  );

  promise('the monotonic clock never goes back', async ({ timers, clock, until }, t) => {
    let last = clock.monotonicMs();
    let ticks = 0;
    const tick = (): void => {
      const nowMs = clock.monotonicMs();
      t.true(nowMs >= last);
      last = nowMs;
      if (++ticks < 10) timers.start(1, tick);
    };
    tick();
    await until(() => ticks === 10);
    t.true(clock.wallMs() > Date.parse('2024-01-01'));
  });

  promise('random integers and bytes cover their whole range', async ({ random }, t) => {
    const seen = new Set<number>();
    const bytes = new Uint8Array(4099);
    random.fill(bytes);
    for (const byte of bytes) seen.add(byte);
    t.true(seen.size > 250);
    let ones = 0;
    let zeros = 0;
    for (let round = 0; round < 200; round++) {
      const word = random.uint32();
      t.true(Number.isInteger(word) && word >= 0 && word < 2 ** 32);
      ones |= word;
      zeros |= ~word;
    }
    t.is(ones >>> 0, 0xffff_ffff);
    t.is(zeros >>> 0, 0xffff_ffff);
  });
}

test.serial('ticks run together, unless one of them stops another', async (t) => {
  const timers = new SystemTimers();
  const ran: string[] = [];
  await new Promise<void>((resolve) => timers.start(200, resolve, 'tick'));
  await new Promise<void>((resolve) => {
    timers.start(220, () => timers.stop(stopped), 'tick');
    const stopped = timers.start(200, () => ran.push('stopped'), 'tick');
    timers.start(210, () => ran.push('longer'), 'tick');
    timers.start(200, () => timers.endOfTurn(resolve), 'tick');
  });
  t.deepEqual(ran, ['longer']);
});

test.serial('a timer that a busy thread has delayed is reported once', async (t) => {
  const fired = new Promise<void>((resolve) => new SystemTimers().start(0, resolve));
  blockFor(30);
  await fired;
  t.true(takeTimerLatenessMs() >= 25);
  t.is(takeTimerLatenessMs(), 0);
});
