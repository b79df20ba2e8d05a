/** The standalone file: the whole program in one file that needs only Node.js (`scripts/standalone.ts`). */
import { readFileSync } from 'node:fs';

import { builtFile } from './builtFile.js';

/** The standalone file of this version. The package has it, and the file unpacks a copy of itself. */
export function readStandaloneFile(): Uint8Array {
  return readFileSync(builtFile('standalone/wn.cjs'));
}
