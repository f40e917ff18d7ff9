import { testKeptSeeds } from './kept-seeds.js';

// The last seed of each load. The extended tests run the others.
testKeptSeeds((seeds) => seeds.slice(-1));
