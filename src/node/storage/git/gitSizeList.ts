/**
 * The list of a workspace's large files in a Git repository. Git sends a branch with all its files,
 * unless the client says that it has them. This list tells a client their ids and sizes in advance,
 * so that it can list a branch without downloading them. A missing or outdated list costs only traffic.
 *
 *   WORKSPACE/sizes/large = one line for each file: the blob's id, a space, its size in decimal
 */
import { utf8 } from '../../../core/bytes.js';
import type { Branch } from './gitBranches.js';
import type { ObjectId } from './gitProtocol.js';

export const SIZE_LIST_FILE = 'large';
const LISTED_BYTES_MIN = 128 * 1024;

export function sizeListFolder(workspaceFolder: string): string {
  return `${workspaceFolder}/sizes`;
}

export function isSizeListFolder(folder: string): boolean {
  return /^[0-9a-f]{32}\/sizes$/.test(folder);
}

/** Empty if the branches have no large file. */
export function encodeSizeList(branches: readonly Branch[]): Uint8Array {
  const large = branches.flatMap(({ files }) =>
    [...files.values()].filter(({ size }) => size >= LISTED_BYTES_MIN),
  );
  const lines = new Set(large.map(({ id, size }) => `${id} ${size}\n`));
  return utf8([...lines].sort().join(''));
}

export function decodeSizeList(bytes: Uint8Array): readonly (readonly [ObjectId, number])[] {
  const lines = Buffer.from(bytes)
    .toString('latin1')
    .matchAll(/^([0-9a-f]{40}) (\d{1,10})$/gm);
  return Array.from(lines, ([, id, size]) => [id!, Number(size)]);
}
