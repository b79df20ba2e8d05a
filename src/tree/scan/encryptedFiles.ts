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
  /** Present once the user has let its plain text in. Its edits then go on syncing. */
  readonly isShared?: true;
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

/**
 * `leftOut` are the secrets that a commit has left out. `taken` says what it has let in, and `shared`
 * which of those Git encrypts.
 */
export async function rememberEncryptedFiles(
  storage: Storage,
  dir: WorkDir,
  { leftOut, shared, taken }: Record<'leftOut' | 'shared' | 'taken', readonly string[]>,
): Promise<void> {
  const earlier = readEncryptedFiles(storage);
  const paths = [...leftOut, ...shared];
  if (earlier.length + paths.length === 0) return;
  const filterOf = encryptionTest(dir, earlier, paths);
  const wasShared = new Set(earlier.flatMap(({ path, isShared }) => (isShared ? path : [])));
  const describeAll = (all: readonly string[]): readonly EncryptedFile[] =>
    all.flatMap((path) => describe(dir, path, filterOf(path)));
  const now = [
    ...describeAll(leftOut.filter((path) => !wasShared.has(path))),
    ...describeAll(shared).map((file) => ({ ...file, isShared: true as const })),
  ];
  const ordinary = taken.filter((path) => !wasShared.has(path));
  await replaceEncryptedFiles(storage, now, ordinary);
}

/** For files that Git has decrypted in another folder, whose attributes may not be here. */
export function rememberDecryptedFiles(
  storage: Storage,
  dir: WorkDir,
  filters: ReadonlyMap<string, string>,
): Promise<void> {
  const files = [...filters].flatMap(([path, filter]) => describe(dir, path, filter));
  return replaceEncryptedFiles(storage, files, []);
}

function replaceEncryptedFiles(
  storage: Storage,
  now: readonly EncryptedFile[],
  forgotten: readonly string[],
): Promise<void> {
  const replaced = new Set([...now.map(({ path }) => path), ...forgotten]);
  const others = readEncryptedFiles(storage).filter(({ path }) => !replaced.has(path));
  return writeJsonList(storage, RECORD_PATH, [...others.slice(-GONE_KEPT_MAX), ...now]);
}
