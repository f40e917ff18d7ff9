import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundledPackages } from './bundled-packages.js';
import { COMPILED_PARTS, type CompiledPart } from './compiled-parts.js';
import { compiledVersions } from './compiled-versions.js';
import { root } from './staging.js';

interface Component {
  readonly type: 'application' | 'library';
  readonly name: string;
  readonly version?: string;
  readonly purl?: string;
  readonly cpe?: string;
  readonly licenses: readonly { readonly expression: string }[];
  readonly components?: readonly Component[];
}

export interface BillOfMaterials {
  readonly bomFormat: 'CycloneDX';
  readonly specVersion: '1.5';
  readonly version: 1;
  readonly metadata: { readonly component: Component };
  readonly components: readonly Component[];
}

/** Lists the packages whose code is in the program. No manifest of a release names them, so `npm audit` cannot see them. */
export function billOfMaterials(): BillOfMaterials {
  const byUrl = new Map(
    bundledPackages()
      .map(componentOf)
      .map((one) => [one.purl, one]),
  );
  const component: Component = { ...componentOf(root), type: 'application' };
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component },
    components: [...byUrl.values()],
  };
}

function componentOf(folder: string): Component {
  const manifest: Record<'name' | 'version' | 'license', string> = JSON.parse(
    readFileSync(join(folder, 'package.json'), 'utf8'),
  );
  const { name, version, license } = manifest;
  const versions = compiledVersions(name, folder);
  const parts = COMPILED_PARTS[name]?.map((part) => componentOfPart(part, versions.get(part.name)));
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return {
    type: 'library',
    name,
    version,
    purl,
    licenses: [{ expression: license }],
    ...(parts && { components: parts }),
  };
}

/** A version that cannot be known is left out, since a guess would hide advisories. */
function componentOfPart(
  { name, license, purl = `pkg:cargo/${name}`, cpe }: CompiledPart,
  version: string | undefined,
): Component {
  return {
    type: 'library',
    name,
    ...(version !== undefined && { version }),
    purl: version === undefined ? purl : `${purl}@${version}`,
    ...(cpe !== undefined && { cpe: `cpe:2.3:a:${cpe}:${version ?? '*'}:*:*:*:*:*:*:*` }),
    licenses: [{ expression: license }],
  };
}
