/** The standalone file: the whole program in one file that needs only Node.js (`scripts/standalone.ts`). */
import { existsSync, readFileSync } from 'node:fs';

import { builtFile } from './builtFile.js';

/** The standalone file of this version. The package has it, and the file unpacks a copy of itself. */
export function readStandaloneFile(): Uint8Array {
  return readFileSync(builtFile('standalone/wn.cjs'));
}

/** Whether this program was started from the standalone file, and not from the package or a checkout. */
export function isStandalone(): boolean {
  return existsSync(builtFile('standalone/unpacked.txt'));
}
