/** The page's files, which the build puts into `dist/board`. */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { tryOr } from '../core/errors.js';

const TYPES: Readonly<Record<string, string>> = {
  '.css': 'text/css; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
};

export interface StaticAsset {
  readonly type: string;
  readonly bytes: Buffer;
  readonly gzipped: Buffer;
  /** Changes with the content. */
  readonly etag: string;
}

const files = new Map<string, StaticAsset>();

/** Loads and caches a static file of the page; `''` means `index.html`. Null if there is none. */
export function loadStaticAsset(name: string): StaticAsset | null {
  const known = files.get(name);
  if (known !== undefined) return known;
  const file = name || 'index.html';
  const type = TYPES[extname(file)];
  if (type === undefined || !/^[\w-][\w.-]*$/.test(file)) return null;
  const bytes = tryOr(null, () => readFileSync(join(import.meta.dirname, 'board', file)));
  if (bytes === null) return null;
  const etag = `"${hash('sha256', bytes, 'base64url')}"`;
  const asset = { type, bytes, gzipped: compressAsset(bytes), etag };
  files.set(name, asset);
  return asset;
}

/** Each file is compressed only once, so the highest level costs little. Shorter blocks fit scripts better. */
export function compressAsset(bytes: Buffer): Buffer {
  return gzipSync(bytes, { level: 9, memLevel: 7 });
}

/** Phones fetch these without the session cookie. They are the same for every workspace. */
export const PUBLIC_ICONS = ['icon-192.png', 'icon-512.png'];

/** The web app manifest, by which a browser installs the board to the home screen. */
export function webAppManifest(workspaceName: string): object {
  return {
    name: workspaceName,
    start_url: './',
    scope: './',
    display: 'standalone',
    background_color: '#f7f7f5',
    icons: PUBLIC_ICONS.map((src) => ({
      src,
      sizes: src.replace(/\D+(\d+).*/, '$1x$1'),
      type: 'image/png',
      purpose: 'any maskable',
    })),
  };
}
