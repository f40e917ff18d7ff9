/** `npm run manifest`: copies the alert rules into the Helm chart, and renders the plain manifest from the chart. */
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CHART, MANIFEST, renderManifest } from './kubernetes-manifest.js';

// A chart cannot read files outside its folder, and npm packs no symbolic links.
copyFileSync(new URL('../../etc/prometheus/memdb-alerts.yml', import.meta.url), join(CHART, 'files/memdb-alerts.yml'));
writeFileSync(MANIFEST, renderManifest());
