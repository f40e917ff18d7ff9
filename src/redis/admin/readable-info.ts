import type { Rights } from '../../model/rights.js';
import type { Fields, InfoSections } from '../commands/core/command-context.js';

/** The sections of INFO, where `Keyspace` counts only the databases of which the key may read everything. */
export function withReadableKeyspace(sections: InfoSections, rights: Rights): InfoSections {
  const isReadable = ([name]: readonly [string, unknown]): boolean => rights.allowsAll('read', Number(name.slice(2)));
  return {
    ...sections,
    Keyspace: (): Fields => Object.fromEntries(Object.entries(sections.Keyspace()).filter(isReadable)),
  };
}
