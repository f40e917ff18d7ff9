import { testKeptSeeds } from './kept-seeds.js';

testKeptSeeds('extended');
