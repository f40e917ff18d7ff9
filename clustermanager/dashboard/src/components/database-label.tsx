import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Applications } from '../documents.js';

export const KnownApplications = createContext<Applications['applications']>([]);

/** The application that owns a database of the cluster. */
export function useOwner(database: number): Applications['applications'][number] | undefined {
  return useContext(KnownApplications).find(
    ({ firstDatabase, databases }) => database >= firstDatabase && database < firstDatabase + databases,
  );
}

/** "shop/0" for a database of an application, and otherwise its number. */
export function DatabaseLabel({ database }: { readonly database: number }) {
  const owner = useOwner(database);
  return <>{owner === undefined ? database : `${owner.name}/${database - owner.firstDatabase}`}</>;
}
