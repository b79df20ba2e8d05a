/**
 * Runs the sessions that the pages show and writes down what they print today: `npm run gen:sessions`. The first
 * session of the README becomes the picture above it. `test/system/product/sessions.test.ts` fails where a page is out of date.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { comparable, replay } from './sessions/page.js';
import { picture } from './sessions/picture.js';

const ROOT = join(import.meta.dirname, '..');
const PICTURE = 'docs/img/session.svg';

/** Files with sessions in them. */
export const SESSION_FILES = [
  PICTURE,
  ...readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' }).map(
    (name) => `docs/${name}`,
  ),
].filter(
  (path) => path === PICTURE || (path.endsWith('.md') && read(path).includes('```console\n')),
);

export function read(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

/** The file as it should be; the one that is there where only ids, times and sizes differ. */
export function renewed(path: string): string {
  if (path !== PICTURE) return replay(read(path));
  const [session = ''] = /(?<=^```sh session\n).*?(?=\n```$)/ms.exec(read('README.md')) ?? [];
  const drawn = picture('The first session of the README', session.split('\n'));
  return comparable(drawn) === comparable(read(path)) ? read(path) : drawn;
}

if (process.argv[1] === import.meta.filename) {
  for (const path of SESSION_FILES) writeFileSync(join(ROOT, path), renewed(path));
}
