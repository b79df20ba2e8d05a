/**
 * Runs the sessions that the pages show and writes down what they print today: `npm run gen:sessions`. The
 * README's pairing becomes a picture. `test/system/product/sessions.test.ts` fails where a page is out of date.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { comparable, replay } from './sessions/page.js';
import { pairingScreen } from './sessions/pairing.js';
import { picture } from './sessions/picture.js';

const ROOT = join(import.meta.dirname, '..');
export const PAIRING_PICTURE = 'docs/img/up.svg';

/** Files with sessions in them. */
export const SESSION_FILES = [
  PAIRING_PICTURE,
  'README.md',
  ...readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
    .map((name) => `docs/${name}`)
    .filter((path) => path.endsWith('.md') && read(path).includes('```console\n')),
];

export function read(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

/** The file as it should be; the one that is there where only ids, times and sizes differ. */
export async function renewed(path: string): Promise<string> {
  if (path !== PAIRING_PICTURE) return replay(join(ROOT, path));
  const drawn = picture('Two devices pair and sync', await pairingScreen());
  return comparable(drawn) === comparable(read(path)) ? read(path) : drawn;
}

if (process.argv[1] === import.meta.filename) {
  const asked = process.argv.slice(2);
  for (const path of asked.length > 0 ? asked : SESSION_FILES)
    writeFileSync(join(ROOT, path), await renewed(path));
}
