/** Keeps JSON in `localStorage`. If that is unavailable, reads give null and writes do nothing. */

/** Keys include the page's path, because boards of several workspaces can share one host. */
const PREFIX = `wn ${location.pathname} `;

export function readLocalStorage<T>(name: string): T | null {
  try {
    return JSON.parse(localStorage.getItem(PREFIX + name) ?? 'null') as T | null;
  } catch {
    return null;
  }
}

/** Stores a value as JSON. Null deletes the entry. */
export function writeLocalStorage(name: string, value: unknown): void {
  try {
    if (value === null) localStorage.removeItem(PREFIX + name);
    else localStorage.setItem(PREFIX + name, JSON.stringify(value));
  } catch {
    // The storage is full or forbidden. Callers still have the value in memory.
  }
}

/** The names that begin with `start`, sorted. */
export function localStorageKeys(start: string): string[] {
  try {
    return Object.keys(localStorage)
      .filter((name) => name.startsWith(PREFIX + start))
      .map((name) => name.slice(PREFIX.length))
      .sort();
  } catch {
    return [];
  }
}
