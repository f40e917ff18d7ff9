import { testKeptSeeds } from './kept-seeds.js';

testKeptSeeds((seeds) => seeds.slice(0, -1));
