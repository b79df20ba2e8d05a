/** Fetches segments before they are needed: many small ones together, but only one large one. */
import { STORED_SMALL_SEGMENT_BYTES } from '../../core/limits.js';

const AHEAD_FILES_MAX = 32;

/** Yields each part with its content, in order. Throws a fetch's error when that part's turn comes. */
export async function* readAhead<Part extends { readonly size: number }, Content>(
  parts: Iterable<Part>,
  fetch: (part: Part) => Promise<Content>,
): AsyncGenerator<readonly [Part, Content], void, undefined> {
  const rest = parts[Symbol.iterator]();
  const ahead: (readonly [Part, Promise<Content>])[] = [];
  let bytes = 0;
  const fill = (): void => {
    while (ahead.length < AHEAD_FILES_MAX && bytes < STORED_SMALL_SEGMENT_BYTES) {
      const next = rest.next();
      if (next.done === true) return;
      const content = fetch(next.value);
      // Prevents an unhandled rejection before the part's turn.
      content.catch(() => undefined);
      ahead.push([next.value, content]);
      bytes += next.value.size;
    }
  };
  fill();
  for (let next = ahead.shift(); next !== undefined; next = ahead.shift()) {
    const [part, content] = [next[0], await next[1]];
    bytes -= part.size;
    fill();
    yield [part, content];
  }
}
