/**
 * Remembers the new files that Git encrypts. After `mv db.yml db.yml.old` no attribute names the file any
 * more, and an automatic commit would send its plain text before the user could add one.
 */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { orNull } from '../../core/errors.js';
import type { Storage, WorkDir } from '../../core/ports.js';
import { hashOfFile } from '../text/fileBytes.js';
import { encryptingFilters } from './gitAttributes.js';
import { inodeAt } from './inodeAt.js';

const RECORD_PATH = 'tree/encrypted.json';
/** Files that have gone stay in the record, because they may come back. The oldest make room. */
const GONE_KEPT_MAX = 1_000;

export interface EncryptedFile {
  readonly path: string;
  readonly filter: string;
  readonly inode: string | undefined;
  readonly size: number;
  readonly hash: string | null;
}

export function readEncryptedFiles(storage: Storage): readonly EncryptedFile[] {
  return readJsonList(storage, RECORD_PATH);
}

/**
 * The result gives the filter of a file that Git encrypts, or that was renamed or copied from such a file.
 * `earlier` is the record, and `others` are further new files, of which one may be the original.
 */
export function encryptionTest(
  dir: WorkDir,
  earlier: readonly EncryptedFile[],
  others: readonly string[] = [],
): (path: string) => string | null {
  const filterOf = encryptingFilters(dir, others);
  const known = [...earlier, ...others.flatMap((path) => describe(dir, path, filterOf(path)))];
  const by = <Key>(key: (file: EncryptedFile) => Key) =>
    new Map(known.map((file) => [key(file), file.filter]));
  const [byPath, byInode, byHash] = [
    by(({ path }) => path),
    by(({ inode }) => inode),
    by(({ hash }) => hash),
  ];
  const sizes = new Set(known.flatMap(({ size }) => size || []));
  const ofOriginal = (path: string): string | undefined => {
    const { inode = '' } = inodeAt(dir, path);
    const hasSameSize = sizes.has(orNull(() => dir.stat(path))?.size ?? 0);
    const hash = (hasSameSize && orNull(() => hashOfFile(dir, path))) || '';
    return byPath.get(path) ?? byInode.get(inode) ?? byHash.get(hash);
  };
  return (path) => filterOf(path) ?? (known.length === 0 ? null : (ofOriginal(path) ?? null));
}

function describe(dir: WorkDir, path: string, filter: string | null): readonly EncryptedFile[] {
  const stat = filter === null ? null : orNull(() => dir.stat(path));
  if (filter === null || stat?.kind !== 'file') return [];
  const hash = orNull(() => hashOfFile(dir, path));
  return [{ path, filter, inode: inodeAt(dir, path).inode, size: stat.size, hash }];
}

/** `leftOut` are the secrets that a commit has left out, and `taken` says what it has let in. */
export async function rememberEncryptedFiles(
  storage: Storage,
  dir: WorkDir,
  leftOut: readonly string[],
  taken: readonly { readonly path: string }[],
): Promise<void> {
  const earlier = readEncryptedFiles(storage);
  if (earlier.length + leftOut.length === 0) return;
  const filterOf = encryptionTest(dir, earlier, leftOut);
  const now = leftOut.flatMap((path) => describe(dir, path, filterOf(path)));
  const replaced = new Set([...now, ...taken].map(({ path }) => path));
  const others = earlier.filter(({ path }) => !replaced.has(path)).slice(-GONE_KEPT_MAX);
  await writeJsonList(storage, RECORD_PATH, [...others, ...now]);
}
