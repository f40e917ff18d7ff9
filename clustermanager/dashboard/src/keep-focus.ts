/** When the element with the focus leaves the page, as a node's buttons do when it dies, what was around it gets the focus. */
export function keepFocus(): void {
  /** The last element with the focus outside of a dialog, and its ancestors. */
  let path: readonly HTMLElement[] = [];
  const note = (event: Event): void => {
    if ((event.target as Element).closest('dialog')) return;
    path = event.type === 'focusin' ? event.composedPath().filter((one) => one instanceof HTMLElement) : [];
  };
  addEventListener('focusin', note);
  addEventListener('pointerdown', note);
  new MutationObserver(() => {
    if (path[0]?.isConnected !== false || document.activeElement !== document.body) return;
    const around = path.find(({ isConnected }) => isConnected);
    if (!around?.closest('main')) return;
    if (!around.hasAttribute('tabindex')) around.tabIndex = -1;
    around.focus({ preventScroll: true });
  }).observe(document.body, { childList: true, subtree: true });
}
