import { byteTextOfKey } from '../byte-text.js';
import { showName, typedName } from '../key-names.js';
import { useCanEdit } from '../role.js';
import { addressOf, type Route } from '../route.js';
import { CopyName, Name } from './copy-name.js';
import { DatabaseLabel } from './database-label.js';

/** A key or a prefix, as the reports of the REST API name it. */
export interface NamedKey {
  readonly database: number;
  readonly key: string;
  readonly keyBase64?: string | undefined;
  /** If `key` is a space: the key in it. */
  readonly inner?: { readonly key: string; readonly keyBase64?: string | undefined } | undefined;
  readonly keyCut?: boolean | undefined;
  readonly counter?: boolean | undefined;
  readonly application?: string | undefined;
  readonly store?: 'main' | 'redis' | undefined;
  readonly storeDatabase?: number | undefined;
}

const SHOWN_CHARACTERS_MAX = 200;

export function idOfKey({ database, key, keyBase64, inner, counter }: NamedKey): string {
  return JSON.stringify([database, key, keyBase64, inner, counter]);
}

interface KeyNameProps {
  readonly named: NamedKey;
  readonly to?: Route;
  /** Shows the prefix of its application too, for a view that searches whole names. */
  readonly isWhole?: boolean;
}

/** A key as text. For those who may see values it links to the key's page, unless `to` names another. */
export function KeyName({ named, to, isWhole = false }: KeyNameProps) {
  const canEdit = useCanEdit();
  const { database, key, inner, keyCut, counter, application, store } = named;
  const hidden = isWhole ? 0 : hiddenLength(named);
  if (key.length === hidden)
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
  const outer = byteTextOfKey(named).slice(hidden);
  const stored = inner === undefined ? outer : byteTextOfKey(inner);
  const text = showName(stored);
  const isCut = keyCut === true || text.length > SHOWN_CHARACTERS_MAX;
  const name = <code>{isCut ? `${text.slice(0, SHOWN_CHARACTERS_MAX)}…` : text}</code>;
  const route = to ?? (canEdit ? routeToKey(named) : undefined);
  return (
    <>
      {route === undefined ? name : <a href={addressOf(route)}>{name}</a>}
      {keyCut === true ? null : <CopyName name={stored} />}
      {inner === undefined ? null : (
        <span class="muted">
          {' '}
          in <Name name={outer} />
        </span>
      )}
      {counter === true ? <span class="chip">counter</span> : null}
      {store === 'main' && !isWhole ? <span class="chip">{application}'s main store</span> : null}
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
  const { application, store, storeDatabase, database, inner, keyCut, counter } = named;
  if (keyCut === true) return undefined;
  const name = byteTextOfKey(named).slice(hiddenLength(named));
  const page =
    application === undefined || store === undefined
      ? ({ view: 'keys', database: database || undefined } as const)
      : ({ view: 'application', name: application, database: storeDatabase } as const);
  if (inner !== undefined) return { ...page, space: name, key: byteTextOfKey(inner) };
  return counter === true ? { ...page, tab: 'counters', prefix: typedName(name) } : { ...page, key: name };
}
