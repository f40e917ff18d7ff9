import { registerCompletionHandler } from 'ava';

// Exits even if a failed test has left a dialling client or a running timer behind.
registerCompletionHandler(() => process.exit());
