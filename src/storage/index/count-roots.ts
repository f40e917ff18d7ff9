import { rootOffset } from '../../model/serial-record.js';
import type { KeyDirectory } from './key-directory.js';

/**
 * Ends the indexing of a log: counts the references of the roots in the index, and frees all other pages. Only a log
 * whose damage was bridged can have a root that lacks a page. Such a key is erased, so that the other replicas repair
 * it. Returns the number of those keys.
 */
export function countRoots(directory: KeyDirectory): number {
  const { index, segments, pages, versions } = directory;
  const torn: { readonly hash: number; readonly location: number }[] = [];
  for (let partition = 0; partition < index.partitions; partition++) {
    if (versions.serial[partition] === 0) continue;
    index.each(partition, (hash, location) => {
      const { view } = segments.segmentAt(location);
      const root = rootOffset(view, segments.offsetAt(location));
      if (root === 0) return;
      if (pages.holdsAllBelow(view, root)) pages.addRoot(hash, view, root);
      else torn.push({ hash, location });
    });
  }
  for (const { hash, location } of torn) directory.erase(hash, location);
  pages.freeUnreached();
  pages.isCounting = true;
  return torn.length;
}
