/** Stands wherever the user is about to change a held lock. */
export function LockWarning({ subject = 'This key is a held lock.' }: { readonly subject?: string }) {
  return (
    <p class="warning" role="alert">
      {subject} It cannot be changed or deleted. Only its holder, its lease or <code>memdb lock --break</code> ends it.
    </p>
  );
}
