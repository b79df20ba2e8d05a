import { join } from 'node:path';

/** The path of a file in `dist`, both for the bundle and for tests that run the sources. */
export function builtFile(name: string): string {
  return join(import.meta.dirname, import.meta.url.endsWith('.ts') ? '../../dist' : '', name);
}
