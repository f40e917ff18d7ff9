import { base64urlOf } from '../api.js';
import { byteTextOfKey } from '../byte-text.js';
import { showText } from '../format.js';
import { useIsAdmin } from '../role.js';
import { addressOf, type Route } from '../route.js';
import { DatabaseLabel } from './database-label.js';

/** A key or a prefix, as the reports of the REST API name it. */
export interface NamedKey {
  readonly database: number;
  readonly key: string;
  readonly keyBase64?: string | undefined;
  readonly keyCut?: boolean | undefined;
  readonly counter?: boolean | undefined;
  readonly application?: string | undefined;
  readonly store?: 'main' | 'redis' | undefined;
  readonly storeDatabase?: number | undefined;
}

const SHOWN_CHARACTERS_MAX = 200;

export function idOfKey({ database, key, keyBase64, counter }: NamedKey): string {
  return JSON.stringify([database, key, keyBase64, counter]);
}

/** The name as it goes into a link. */
export function linkedName({ key, keyBase64 }: NamedKey): { readonly name: string; readonly isBase64url: boolean } {
  return { name: keyBase64 === undefined ? key : base64urlOf(keyBase64), isBase64url: keyBase64 !== undefined };
}

/** A key as text. For an administrator it links to the key's page, unless `to` names another. */
export function KeyName({ named, to }: { readonly named: NamedKey; readonly to?: Route }) {
  const isAdmin = useIsAdmin();
  const { database, key, keyBase64, keyCut, counter, application, store } = named;
  if (key === '')
    return (
      <span class="muted">
        all of{' '}
        {database === 0 && application !== undefined ? (
          `${application}'s main store`
        ) : (
          <>
            database <DatabaseLabel database={database} />
          </>
        )}
      </span>
    );
  const text =
    keyBase64 === undefined
      ? showText(key.slice(hiddenLength(named)) || key)
      : `base64:${btoa(atob(keyBase64).slice(hiddenLength(named)))}`;
  const isCut = keyCut === true || text.length > SHOWN_CHARACTERS_MAX;
  const name = <code>{isCut ? `${text.slice(0, SHOWN_CHARACTERS_MAX)}…` : text}</code>;
  const route = to ?? (isAdmin ? routeToKey(named) : undefined);
  return (
    <>
      {route === undefined ? name : <a href={addressOf(route)}>{name}</a>}
      {counter === true ? <span class="chip">counter</span> : null}
      {store === 'main' ? <span class="chip">{application}'s main store</span> : null}
      {database === 0 ? null : (
        <span class="chip">
          db <DatabaseLabel database={database} />
        </span>
      )}
    </>
  );
}

/** An application does not see the prefix of its main store. */
function hiddenLength({ application, store }: NamedKey): number {
  return store === 'main' ? `${application}:`.length : 0;
}

function routeToKey(named: NamedKey): Route | undefined {
  const { name, isBase64url } = linkedName(named);
  if (named.keyCut === true) return undefined;
  if (named.application !== undefined && named.store !== undefined) {
    const page = { view: 'application', name: named.application, database: named.storeDatabase } as const;
    if (named.counter !== true) return { ...page, key: byteTextOfKey(named).slice(hiddenLength(named)) };
    return { ...page, tab: 'counters', prefix: isBase64url ? '' : name.slice(hiddenLength(named)) };
  }
  if (named.counter === true) return isBase64url ? undefined : { view: 'counter', name };
  return { view: 'key', key: name, isBase64url, database: named.database };
}
