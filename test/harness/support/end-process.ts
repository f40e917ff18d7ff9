import { registerCompletionHandler } from 'ava';

// A failed test may have left a client that dials or a timer that runs: neither may keep the process of its tests.
registerCompletionHandler(() => process.exit());
