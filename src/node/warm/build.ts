/** Identifies the installed program, so that a warm process runs only the commands of its own build. */
import { statSync } from 'node:fs';
import { builtFile } from '../builtFile.js';

/** Changes when wn or Node.js is replaced. Throws if the program was removed. */
export function buildMark(): string {
  // npm gives all files one modification time.
  const { dev, ino, size, ctimeMs } = statSync(builtFile('wn.cjs'));
  return [dev, ino, size, ctimeMs, process.execPath, process.version].join(' ');
}
