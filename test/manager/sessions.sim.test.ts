import { type Session, Sessions } from '@memdb/clustermanager/parts/auth/sessions.js';
import { Tokens } from '@memdb/clustermanager/parts/auth/tokens.js';
import { staged } from '../client/support/staged.js';
import { isRefused } from '../provisioning/staged-applications.js';

for (const limit of [{ memoryBytesMax: 2 ** 21 }, { entriesMax: 100 }])
  staged(`a logout is stored by nodes that are at their ${Object.keys(limit)}`, limit, async (t, stage) => {
    const { db } = stage;
    let count = 0;
    for (const bytes of [20_000, 1000, 1])
      while (!(await isRefused(db.set(`k${count++}`, 'x'.repeat(bytes), { consistency: 'serial' }))));
    const tokens = new Tokens([
      { role: 'admin', keys: [{ id: 'ops', secret: new Uint8Array(32) }], configured: undefined },
    ]);
    const world = {
      wallMs: () => stage.world.nowMs,
      monotonicMs: () => stage.world.nowMs,
      after: (ms: number, callback: () => void) => void stage.pause(ms).then(callback),
    };
    const newManager = () => new Sessions({ tokens, db: async () => db, world: world as never, onEnded: () => {} });
    const token = tokens.issue('admin', 'ops', stage.world.nowMs + 600_000, '0123456789abcdef');
    await newManager().end((await newManager().admit(token)) as Session);
    t.is(await newManager().admit(token), undefined);
  });
