import { base64urlOf } from '../api.js';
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
  const { database, key, keyBase64, keyCut, counter } = named;
  if (key === '')
    return (
      <span class="muted">
        all of database <DatabaseLabel database={database} />
      </span>
    );
  const text = keyBase64 === undefined ? showText(key) : `base64:${keyBase64}`;
  const isCut = keyCut === true || text.length > SHOWN_CHARACTERS_MAX;
  const name = <code>{isCut ? `${text.slice(0, SHOWN_CHARACTERS_MAX)}…` : text}</code>;
  const route = to ?? (isAdmin ? routeToKey(named) : undefined);
  return (
    <>
      {route === undefined ? name : <a href={addressOf(route)}>{name}</a>}
      {counter === true ? <span class="chip">counter</span> : null}
      {database === 0 ? null : (
        <span class="chip">
          db <DatabaseLabel database={database} />
        </span>
      )}
    </>
  );
}

function routeToKey(named: NamedKey): Route | undefined {
  const { name, isBase64url } = linkedName(named);
  if (named.keyCut === true) return undefined;
  if (named.counter === true) return isBase64url ? undefined : { view: 'counter', name };
  return { view: 'key', key: name, isBase64url, database: named.database };
}
