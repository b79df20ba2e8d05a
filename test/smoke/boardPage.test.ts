import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { compressAsset } from '../../src/board/pageFiles.js';

const PAGE = join(import.meta.dirname, '../../dist/board');
const BYTES_MAX = 100_000;

describe('the page of the board', () => {
  const files = new Map(readdirSync(PAGE).map((name) => [name, readFileSync(join(PAGE, name))]));

  it(`is smaller than ${BYTES_MAX / 1000} KB when compressed`, () => {
    const sizes = [...files.values()].map((content) => compressAsset(content).length);
    const bytes = sizes.reduce((sum, size) => sum + size, 0);
    assert.ok(bytes < BYTES_MAX, `${bytes} bytes`);
  });

  it('names no file but its own, and has no script or style within', () => {
    const html = files.get('index.html')!.toString();
    const named = [...html.matchAll(/ (?:src|href)="([^"]*)"/g)].map(([, name]) => name!);
    assert.deepEqual(named.toSorted(), [
      'chunk.js',
      'icon-192.png',
      'icon.svg',
      'manifest.json',
      'page.css',
      'page.js',
    ]);
    assert.doesNotMatch(html, /<style| style=| on\w+=|<script(?! type="module" src=)/);
    assert.doesNotMatch(files.get('page.css')!.toString(), /url\(|@import/);
  });
});
