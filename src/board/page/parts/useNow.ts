/** Keeps times such as `3 minutes ago` current on the page. */
import { useEffect, useState } from 'preact/hooks';

/** Returns the current time, and renders the component again twice a minute. */
export function useNow(): number {
  const [nowMs, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 30_000);
    return () => clearInterval(timer);
  }, []);
  return nowMs;
}
