/** `npm run reference`: writes the generated pages of the manual. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../repository-files.js';
import { GENERATED_PAGES } from './pages.js';

for (const [path, generate] of Object.entries(GENERATED_PAGES)) writeFileSync(join(repository, path), await generate());
