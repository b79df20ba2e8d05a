/** Limits how many tasks run at the same time. */

/**
 * Runs `work` on all items, `limit` at a time. Returns the results in order. After an error, waits
 * for running work before it throws, so that the caller can close shared resources.
 */
export async function mapConcurrent<T, R>(
  limit: number,
  all: readonly T[],
  work: (each: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  const left = all.entries();
  const worker = async (): Promise<void> => {
    for (const [i, each] of left) results[i] = await work(each);
  };
  const workers = Array.from({ length: Math.min(limit, all.length) }, worker);
  for (const end of await Promise.allSettled(workers)) {
    if (end.status === 'rejected') throw end.reason;
  }
  return results;
}

/** Returns a function that runs work, `limit` at a time. The rest waits in order. */
export function semaphore(limit: number): <T>(work: () => T | Promise<T>) => Promise<T> {
  let free = limit;
  const waiting: (() => void)[] = [];
  return async (work) => {
    if (free > 0) free -= 1;
    else await new Promise<void>((go) => waiting.push(go));
    try {
      return await work();
    } finally {
      const next = waiting.shift();
      if (next === undefined) free += 1;
      else next();
    }
  };
}
