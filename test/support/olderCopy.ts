/** Makes a copy behave like one that 0.7.0 has made, which leaves out new files above 1 MiB. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export function makeOlderCopy(folder: string): void {
  const file = join(folder, '.wn/config');
  const { takesLargeFiles: _, ...config } = JSON.parse(readFileSync(file, 'utf8'));
  writeFileSync(file, JSON.stringify(config));
}
