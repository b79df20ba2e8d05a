import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const ROOT = join(import.meta.dirname, '..');
/** A file or folder of the source, as pages name it. */
const SOURCE = /`((?:src|test|scripts|bench|bin|deploy)\/[\w./@-]+)`/g;
const LINK = /\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]+))?\)/g;

/** The anchors that GitHub gives a page's headings. */
function anchorsOf(path: string): readonly string[] {
  const headings = readFileSync(path, 'utf8').match(/^#+ .*$/gm) ?? [];
  return headings.map((heading) =>
    heading
      .replace(/^#+ /, '')
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replace(/\s/g, '-'),
  );
}

describe('pages', () => {
  const pages = ['.', 'bench', 'docs/guide', 'docs/reference', 'docs/design'].flatMap((folder) =>
    readdirSync(join(ROOT, folder))
      .filter((name) => name.endsWith('.md'))
      .map((name) => join(folder, name)),
  );

  for (const page of pages) {
    it(`${page} links to pages and headings that exist`, () => {
      const text = readFileSync(join(ROOT, page), 'utf8');
      const dead = [...text.matchAll(LINK)].filter(([, path = '', anchor]) => {
        const target = path === '' ? join(ROOT, page) : join(ROOT, dirname(page), path);
        return !existsSync(target) || (anchor !== undefined && !anchorsOf(target).includes(anchor));
      });
      assert.deepEqual(
        dead.map(([link]) => link),
        [],
      );
    });

    it(`${page} names source files that exist`, () => {
      const named = [...readFileSync(join(ROOT, page), 'utf8').matchAll(SOURCE)];
      const paths = named.map(([, path = '']) => path);
      assert.deepEqual(
        paths.filter((path) => !existsSync(join(ROOT, path))),
        [],
      );
    });
  }

  it('docs/design/architecture.md names functions and classes that exist', () => {
    const sources = readdirSync(join(ROOT, 'src'), { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.ts'))
      .map((path) => readFileSync(join(ROOT, 'src', path), 'utf8'))
      .join('\n');
    const defined = new Set(sources.match(/(?<=\b(?:function\*?|class|interface) )\w+/g));
    const page = readFileSync(join(ROOT, 'docs/design/architecture.md'), 'utf8');
    const named = [...page.matchAll(/`(\w*[a-z][A-Z]\w*)(?:\.\w+)?`/g)].map(
      ([, name = '']) => name,
    );
    assert.deepEqual(
      named.filter((name) => !defined.has(name)),
      [],
    );
  });
});
