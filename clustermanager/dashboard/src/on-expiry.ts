import { useEffect, useRef } from 'preact/hooks';

/** No watch reports an expiry. So this calls `reload` regularly for as long as one of the shown dates has passed. */
export function useOnExpiry(dates: readonly (string | null | undefined)[], everyMs: number, reload: () => void): void {
  const latest = useRef({ dates, reload });
  latest.current = { dates, reload };
  useEffect(() => {
    const timer = setInterval(() => {
      const isDue = latest.current.dates.some((date) => date != null && Date.parse(date) <= Date.now());
      if (isDue && !document.hidden) latest.current.reload();
    }, everyMs);
    return () => clearInterval(timer);
  }, [everyMs]);
}
