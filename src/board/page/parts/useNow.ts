/** Keeps times such as `3 minutes ago` current on the page. */
import { useEffect, useState } from 'preact/hooks';

/** Returns the current time, and renders the component again after each interval. */
export function useNow(intervalMs = 30_000): number {
  const [nowMs, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), intervalMs);
    return () => clearInterval(timer);
  }, [intervalMs]);
  return nowMs;
}
