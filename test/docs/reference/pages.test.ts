import test from 'ava';
import { read } from '../repository-files.js';
import { GENERATED_PAGES } from './pages.js';

for (const [path, generate] of Object.entries(GENERATED_PAGES)) {
  test(`${path} says what the code says`, async (t) => {
    t.is(read(path), await generate(), 'run: npm run reference');
  });
}
