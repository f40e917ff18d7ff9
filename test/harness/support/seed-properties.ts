/** ava loads this before each test file (package.json). fast-check would draw its seed from the clock. */
import * as fc from 'fast-check';
import { SEED } from './seed.js';

// By default an array has about ten items at most, whatever its `maxLength` says.
fc.configureGlobal({ seed: SEED, defaultSizeToMaxWhenMaxSpecified: true });
