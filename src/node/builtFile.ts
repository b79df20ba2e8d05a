/** Finds the files in `dist`, both for the bundle and for tests that run the sources. */
import { join } from 'node:path';

export function builtFile(name: string): string {
  return join(import.meta.dirname, import.meta.url.endsWith('.ts') ? '../../dist' : '', name);
}
