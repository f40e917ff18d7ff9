import { collectionRootOffset } from '../../model/serial-record.js';
import type { KeyDirectory } from './key-directory.js';

/**
 * Rebuilds the reference counts of collection pages after the log was indexed, and frees the pages that no key reaches.
 * A key whose collection lacks a page, as is possible only after `memdb salvage`, is erased so that the other replicas
 * repair it. Returns the number of erased keys.
 */
export function rebuildPageReferenceCounts(directory: KeyDirectory): number {
  const { index, segments, pages, versions } = directory;
  const torn: { readonly hash: number; readonly location: number }[] = [];
  for (let partition = 0; partition < index.partitions; partition++) {
    if (versions.serial[partition] === 0) continue;
    index.each(partition, (hash, location) => {
      const { view } = segments.segmentAt(location);
      const root = collectionRootOffset(view, segments.offsetAt(location));
      if (root === 0) return;
      if (pages.hasAllDescendantPages(view, root)) pages.addReferencesOfRoot(hash, view, root);
      else torn.push({ hash, location });
    });
  }
  for (const { hash, location } of torn) directory.erase(hash, location);
  pages.freeUnreachablePages();
  pages.isCountingReferences = true;
  return torn.length;
}
