import { useLayoutEffect, useState } from 'preact/hooks';
import { addressOf, goTo, type Route } from '../route.js';
import { CounterEntry } from './counter-entry.js';
import { KeyEntry } from './key-entry.js';
import { NameForm } from './name-form.js';
import { DatabaseField } from './prefix-form.js';
import { Segments } from './segments.js';

/** The card for looking up and changing a key or a counter. */
export function KeyExplorer({ route }: { readonly route: Route }) {
  const [view, setView] = useState<'key' | 'counter'>('key');
  /** Incremented to reload the key or counter that is already shown. */
  const [asked, setAsked] = useState(0);
  const shownDatabase = route.view === 'key' ? route.database : 0;
  const [database, setDatabase] = useState('');
  useLayoutEffect(() => setDatabase(`${shownDatabase}`), [shownDatabase]);
  useLayoutEffect(() => {
    if (route.view === 'key' || route.view === 'counter') setView(route.view);
  }, [route.view]);
  const ask = (wanted: Route): void => {
    if (addressOf(wanted) === addressOf(route)) setAsked(asked + 1);
    else goTo(wanted);
  };
  return (
    <section class="card" aria-labelledby="keys-title">
      <div class="card-head">
        <h2 id="keys-title">Key explorer</h2>
        <Segments
          label="What to look at"
          choices={['Keys', 'Counters']}
          chosen={view === 'key' ? 'Keys' : 'Counters'}
          onChoose={(name) => setView(name === 'Keys' ? 'key' : 'counter')}
        />
      </div>
      {view === 'key' ? (
        <>
          <NameForm
            label="Key"
            action="Explain"
            name={route.view === 'key' ? route.key : ''}
            onSubmit={(key) =>
              ask({ view: 'key', key, isBase64url: isShownInBase64url(route, key), database: Number(database) })
            }
          >
            <DatabaseField value={database} placeholder="0" onInput={setDatabase} />
          </NameForm>
          {route.view === 'key' ? (
            <KeyEntry
              key={addressOf(route)}
              name={route.key}
              isBase64url={route.isBase64url}
              database={route.database}
              asked={asked}
            />
          ) : (
            <p class="muted">
              Shows the replicas of a key, the version that each of them holds, and why one of them wins.
            </p>
          )}
        </>
      ) : (
        <>
          <NameForm
            label="Counter"
            action="Read"
            name={route.view === 'counter' ? route.name : ''}
            onSubmit={(name) => ask({ view: 'counter', name })}
          />
          {route.view === 'counter' ? (
            <CounterEntry key={route.name} name={route.name} asked={asked} />
          ) : (
            <p class="muted">Reads a counter, merged from a majority of its replicas, and adds to it.</p>
          )}
        </>
      )}
    </section>
  );
}

/** Whether the user has resubmitted a binary key in the base64url form in which it is shown. */
function isShownInBase64url(route: Route, typed: string): boolean {
  return route.view === 'key' && route.isBase64url && route.key === typed;
}
