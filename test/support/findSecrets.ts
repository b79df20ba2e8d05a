/** Searches all bytes of a copy or a storage for a word, also where they are compressed or sealed. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { brotliDecompressSync, crc32 } from 'node:zlib';
import { decodeCanonical } from '../../src/core/encoding/canonical.js';
import { nodeDeflate } from '../../src/node/deflate.js';
import { AppendOnlyTree } from '../../src/node/index/appendOnlyTree.js';
import { decodeTreeHeader, TREE_HEADER_BYTES } from '../../src/node/index/treeHeader.js';
import { unseal } from '../../src/repo/log/sealed.js';
import { unsealSegment } from '../../src/sync/storage/segment.js';
import type { Storage } from '../../src/core/ports.js';
import { FormCodec } from '../../src/repo/blobs/forms.js';
import { readPackTable } from '../../src/repo/blobs/packs.js';

export type NamedBytes = readonly [name: string, bytes: Uint8Array];

/** Starts again if a running server has renamed or removed a file meanwhile, so that none is missed. */
export function filesBelow(folder: string): NamedBytes[] {
  try {
    return readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name))
      .map((path) => [relative(folder, path).replaceAll(sep, '/'), readFileSync(path)]);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || !existsSync(folder)) throw error;
    return filesBelow(folder);
  }
}

/** The keys of all storages that the copies below `folder` know. */
export function storageKeysIn(folder: string): Uint8Array[] {
  return filesBelow(folder)
    .filter(([name]) => name.endsWith('.storage'))
    .flatMap(([, bytes]) => JSON.parse(bytes.toString()).keys as { key: string }[])
    .map(({ key }) => Buffer.from(key, 'hex'));
}

/** Each place as `FILE: MATCH`. Fails if a sealed file can't be opened with `keys`. */
export function findSecrets(
  files: Iterable<NamedBytes>,
  pattern: RegExp,
  keys: readonly Uint8Array[] = [],
): string[] {
  const all = new RegExp(pattern, 'g');
  return [...files].flatMap(([name, bytes]) => {
    const text = [
      name,
      ...opened(name, Buffer.from(bytes), keys).map((each) => each.toString('latin1')),
    ].join();
    return [...new Set(text.match(all))].map((word) => `${name}: ${word}`);
  });
}

function opened(name: string, bytes: Buffer, keys: readonly Uint8Array[]): Buffer[] {
  if (name.endsWith('.segz')) return [Buffer.from(unseal(bytes, nodeDeflate).stream)];
  if (bytes.toString('latin1', 4, 11) === 'wn/tree') return [bytes, ...valuesOfIndex(bytes)];
  if (/blobs\/forms\/\w+\.pack$/.test(name)) return [bytes, ...bodiesOfForms(name, bytes)];
  if (name.endsWith('.segments')) {
    const cached = decodeCanonical(bytes, bytes.length) as [string, Uint8Array][];
    return cached.flatMap(([inner, content]) => opened(inner, Buffer.from(content), keys));
  }
  if (bytes.toString('latin1', 0, 8) === 'wn-seg1\n') {
    const segment = unsealSegment(bytes, name.split('/').slice(-3).join('/'), keys, nodeDeflate);
    assert.ok(typeof segment === 'object', `${name} can’t be opened`);
    return [Buffer.concat(segment.frames.map(({ frame }) => frame))];
  }
  const receipt = /wn-receipt-1\.([\w\n-]+)/.exec(bytes.toString('latin1'))?.[1];
  return receipt === undefined ? [bytes] : [bytes, Buffer.from(receipt, 'base64url')];
}

/** A compressed chunk's content, and the new bytes of a delta. */
function bodiesOfForms(name: string, pack: Buffer): Buffer[] {
  const storage = { readSync: (_: string, from: number, to: number) => pack.subarray(from, to) };
  const forms = new FormCodec(nodeDeflate, { crc32 });
  return (readPackTable(storage as unknown as Storage, name) ?? []).flatMap(
    ({ offset, length }) => {
      const form = forms.parse(pack.subarray(offset, offset + length));
      return form?.isCompressed ? [brotliDecompressSync(form.body)] : [];
    },
  );
}

function* valuesOfIndex(file: Buffer): Iterable<Buffer> {
  const {
    root = null,
    end,
    checksum,
  } = decodeTreeHeader(file.subarray(0, TREE_HEADER_BYTES)) ?? {};
  // Some tests damage the file. The search then has only its plain bytes.
  if (crc32(file.subarray(TREE_HEADER_BYTES, end)) !== checksum) return;
  const tree = new AppendOnlyTree(({ offset, length }) => file.subarray(offset, offset + length));
  let at = tree.first(root, new Uint8Array(), false);
  for (; at !== null; at = tree.first(root, at.leaf.key(at.entry), true))
    yield Buffer.from(tree.value(at.leaf, at.entry));
}
