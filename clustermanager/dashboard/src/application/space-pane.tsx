import { useState } from 'preact/hooks';
import { CopyName, StoredName } from '../components/copy-name.js';
import { Problem } from '../components/problem.js';
import type { KeyContent } from '../documents.js';
import { showBytes, showExpiry, showSpaceContent } from '../format.js';
import { showName } from '../key-names.js';
import { useReport } from '../report.js';
import { addressOf, type DataRoute, goTo, outOfSpace } from '../route.js';
import { DeleteKey } from './delete-key.js';
import { TypeBadge } from './parts.js';
import { SpaceIndexes } from './space-indexes.js';
import { pathOfKey, type SpaceStore } from './store.js';

const REFRESH_MS = 2000;

interface SpacePaneProps {
  readonly route: DataRoute;
  readonly store: SpaceStore;
  /** While one of its keys is open. It keeps what the user has typed. */
  readonly isHidden: boolean;
}

/** The open space as a whole. */
export function SpacePane({ route, store, isHidden }: SpacePaneProps) {
  const { space } = store;
  const outer = { ...store, space: undefined };
  const { answer, problem } = useReport<KeyContent>(
    pathOfKey(outer, space, '/content'),
    isHidden ? undefined : REFRESH_MS,
  );
  const [isDropping, setIsDropping] = useState(false);
  return (
    <section class="card space-pane" aria-label="Space" hidden={isHidden}>
      <div class="key-head">
        <TypeBadge type="space" />
        <h2>
          <code>{showName(space)}</code>
        </h2>
        {isSecureContext ? <CopyName name={space} /> : null}
        {answer?.type === 'space' ? (
          <button type="button" class="danger-quiet" onClick={() => setIsDropping(true)}>
            Drop…
          </button>
        ) : null}
      </div>
      <StoredName name={space} />
      <Problem text={problem} />
      {answer?.type === 'space' ? (
        <div class="tool-row key-facts muted">
          <span>
            Size <strong>{showBytes(answer.bytes)}</strong>
          </span>
          <span>
            Holds <strong>{showSpaceContent(answer)}</strong>
          </span>
          <span>
            Expires <strong>{showExpiry(answer.expiresAt)}</strong>
          </span>
        </div>
      ) : (
        answer && <p class="muted">{answer.type === 'none' ? 'Its first key creates it.' : 'This key is no space.'}</p>
      )}
      {answer?.jobs ? (
        <a class="link" href={addressOf(route.view === 'keys' ? { view: 'jobs', space } : { ...route, tab: 'jobs' })}>
          Show its jobs
        </a>
      ) : null}
      {answer?.type === 'space' ? <SpaceIndexes route={route} store={store} isHidden={isHidden} /> : null}
      {isDropping ? (
        <DeleteKey
          store={outer}
          name={space}
          isSpace
          onDeleted={() => goTo({ ...outOfSpace(route), key: undefined })}
          onClose={() => setIsDropping(false)}
        />
      ) : null}
    </section>
  );
}
