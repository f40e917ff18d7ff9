import type { Cluster } from '../documents.js';
import { showBytes, showCount } from '../format.js';
import { useIsAdmin } from '../role.js';
import { addressOf } from '../route.js';

/** Each atomic database that has keys, with its size and replicas. Shows nothing if there is none. */
export function AtomicDatabases({ cluster }: { readonly cluster: Cluster | undefined }) {
  const databases = cluster?.atomicDatabases ?? [];
  const view = useIsAdmin() ? 'browse' : 'memory';
  if (databases.length === 0) return null;
  return (
    <section class="card" aria-labelledby="databases-title">
      <h2 id="databases-title">Atomic databases</h2>
      <div class="scrolls">
        <table>
          <thead>
            <tr>
              <th scope="col">Database</th>
              <th scope="col" class="number">
                Keys
              </th>
              <th scope="col" class="number">
                Size
              </th>
              <th scope="col">Replicas</th>
            </tr>
          </thead>
          <tbody>
            {databases.map(({ database, keys, bytes, replicas, isRestoring }) => (
              <tr key={database}>
                <td>
                  <a href={addressOf({ view, prefix: '', isBase64url: false, database })}>{database}</a>
                  {isRestoring ? ' refuses commands until a restore has finished it' : null}
                </td>
                <td class="number">{showCount(keys)}</td>
                <td class="number">{showBytes(bytes)}</td>
                <td>node {replicas.join(', ')}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </section>
  );
}
