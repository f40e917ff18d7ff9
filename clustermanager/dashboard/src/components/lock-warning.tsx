/** Stands where another key could be changed. */
export function LockWarning() {
  return (
    <p class="warning" role="alert">
      This key is a held lock. It cannot be changed or deleted. Only its holder, its lease or{' '}
      <code>memdb lock --break</code> ends it.
    </p>
  );
}
