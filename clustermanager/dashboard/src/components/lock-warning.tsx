/** Stands wherever the user is about to change a held lock. */
export function LockWarning({ subject = 'This key is a held lock.' }: { readonly subject?: string }) {
  return (
    <p class="warning" role="alert">
      {subject} If you change or delete it, another program may take the lock while its holder is still at work.
    </p>
  );
}
