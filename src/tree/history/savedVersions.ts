/**
 * Keeps the drafts that a person discards on this device, and reads them for `wn restore --saved`. A
 * draft is an uncommitted edit, or a file that was never committed.
 */
import { utf8 } from '../../core/bytes.js';
import { encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { assert, rethrowIfBug, WnError } from '../../core/errors.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import type { Path, Storage, WorkDir, WriteOptions } from '../../core/ports.js';
import {
  readSavedNote,
  SAVED_FOLDER,
  SAVED_NOTE_SUFFIX,
  type SavedFileNote,
} from '../../repo/upkeep/api.js';
import type { ViewEntry } from '../../repo/view.js';
import type { WorkCopy } from '../commit/workCopy.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { foldersAboveAny, matchesPathFilter } from '../paths/names.js';
import type { WorkDirStatus } from '../scan/uncommitted.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { interruptiblyIfLarge } from '../text/fileBytes.js';
import { fileHash, isPrivateNode, renderNode } from '../text/renderFile.js';
import { savedCopyPath } from '../write/materialise.js';
import { blockingPath, compareWithDisk, statOf } from '../write/onDisk.js';
import { isUpToDate } from '../write/upToDate.js';

const PIECE_BYTES = 2 ** 20;
const SAVED_NAME =
  /\/\d+-(?:new-(?<pathHash>[0-9a-f]{64})(?:-[0-9a-f]{32})?|(?<node>[0-9a-f]{32}))$/;

/** The paths of drafts and of new folders. One that was moved there has its worknode. */
export type Drafts = ReadonlyMap<string, NodeId | undefined>;

export interface SavedVersionRef {
  /** Where it is in the repository. */
  readonly file: Path;
  /** Its path in the workspace. */
  readonly path: string;
}

export interface SavedVersion extends Pick<SavedVersionRef, 'file'> {
  readonly note: SavedFileNote;
  /** The present or deleted file that it replaces. Null if none was ever committed. */
  readonly entry: Pick<ViewEntry, 'node' | 'path' | 'type'> | null;
  /** Null if the content is too large for a text. */
  readonly bytes: Uint8Array | null;
  /** True if the committed file has changed since the edit began, and differs from the saved one. */
  readonly lacksChanges: boolean;
}

/** Leaves out ignored files, and the new files that no commit would take, such as `.env`. */
export function draftsIn(
  dir: WorkDir,
  { entries }: TreeState,
  { changes, refused }: WorkDirStatus,
): Drafts {
  const drafts = new Map<string, NodeId | undefined>();
  for (const { path } of refused) {
    const known = entries.get(path);
    const isFile = known !== undefined && statOf(dir, path)?.kind === 'file';
    if (isFile && !isCommitted(dir, known)) drafts.set(path, undefined);
  }
  for (const { path, change, from } of changes)
    if (change !== 'deleted')
      drafts.set(path, from === undefined ? undefined : entries.get(from)?.node);
  return drafts;
}

/**
 * The options for a write or a removal that keeps the present file, unless it is committed. `movedNode`
 * lets a purge of that worknode find the file.
 */
export async function prepareBackup(
  work: WorkCopy,
  { entries }: TreeState,
  path: string,
  movedNode?: NodeId,
): Promise<Pick<WriteOptions, 'saveAs'>> {
  const { dir, replica } = work;
  const [known, stat] = [entries.get(path), statOf(dir, path)];
  if (stat?.kind !== 'file' && stat?.kind !== 'symlink') return {};
  if (await interruptiblyIfLarge(work, path, () => isCommitted(dir, known))) return {};
  const { storage, clock } = replica.ports;
  const node = replica.view.entry(path)?.node ?? known?.node;
  const id = node ?? `new-${fileHash(utf8(path))}${movedNode === undefined ? '' : `-${movedNode}`}`;
  const saveAs = savedCopyPath(storage, clock.wallMs(), id);
  // After a lost race, the entry has the winner's hash, although the edited fields never showed that.
  const isOfCurrent = known !== undefined && isUpToDate(work.shown, known);
  const note: SavedFileNote = {
    path,
    isLink: stat.kind === 'symlink',
    executable: stat.executable,
    isPrivate: stat.isPrivate === true,
    privateFolders: [...foldersAboveAny([path])].filter(
      (each) => statOf(dir, each)?.isPrivate === true,
    ),
    ...(isOfCurrent && { editedHash: known.hash }),
  };
  const isNeeded = node === undefined || note.isLink;
  const written = storage.replace(saveAs + SAVED_NOTE_SUFFIX, encodeCheckedJson(note), isNeeded);
  // On a full disk, dropping an edit is a way to get room.
  await (isNeeded ? written : written.catch(rethrowIfBug));
  if (note.isLink) await storage.replace(saveAs, utf8(dir.readLink(path) ?? ''));
  return { saveAs };
}

export function isCommitted(dir: WorkDir, known: TreeEntry | undefined): boolean {
  return known !== undefined && compareWithDisk(dir, known).is === 'same';
}

/**
 * The uncommitted versions at or below `paths` that were discarded, or that a pull has replaced. The
 * newest comes first. Throws `not_found` if a path has none.
 */
export async function listSavedFiles(
  work: WorkCopy,
  paths: readonly string[],
): Promise<readonly SavedVersionRef[]> {
  const { storage } = work.replica.ports;
  const byHash = new Map(paths.map((path) => [fileHash(utf8(path)), path]));
  const found = (await storage.list(SAVED_FOLDER)).toReversed().flatMap((file) => {
    const { node, pathHash } = SAVED_NAME.exec(file)?.groups ?? {};
    if (node !== undefined) return { file, path: lastKnownPath(work.shown.view, node) };
    if (pathHash === undefined) return [];
    const path = byHash.get(pathHash) ?? readSavedNote(storage, file)?.path;
    return path === undefined ? [] : { file, path };
  });
  const saved = found.map(({ path }) => path);
  const withSaved = new Set([...saved, ...foldersAboveAny(saved)]);
  const missing = paths.find((top) => (top === '' ? saved.length === 0 : !withSaved.has(top)));
  if (missing === undefined) return found.filter(({ path }) => matchesPathFilter(path, paths));
  throw new WnError('not_found', `no replaced version of ${missing || '.'} is kept`, {
    hint: say`what was committed comes back with: ${wn('restore', [asTyped('PATH')], { at: 'REV' })}`,
  });
}

export async function readSavedVersion(
  work: WorkCopy,
  { file, path }: SavedVersionRef,
): Promise<SavedVersion> {
  const { storage } = work.replica.ports;
  const { view } = work.shown;
  const node = view.entry(path)?.node ?? SAVED_NAME.exec(file)?.groups?.['node'];
  const now = node === undefined ? null : renderNode(work.shown, node, path);
  const isPrivate = node !== undefined && isPrivateNode(view, node);
  // A pull writes no note, since it saves an edit only when it brings changes to that file.
  const noted = readSavedNote(storage, file) ?? {
    isLink: false,
    executable: now?.type === 'file' && now.executable,
    isPrivate,
    privateFolders: [],
  };
  const note: SavedFileNote = { ...noted, path, isPrivate: isPrivate || noted.isPrivate };
  const isSmall = ((await storage.size(file)) ?? 0) <= TEXT_BYTES_MAX;
  const bytes = isSmall ? await storage.read(file) : null;
  const isKnown =
    now?.type === 'file' &&
    (now.hash === note.editedHash || now.hash === (bytes && fileHash(bytes)));
  const type = note.isLink ? 'symlink' : 'file';
  const entry = node === undefined ? null : ({ node, path, type } as const);
  return { file, note, entry, bytes, lacksChanges: entry !== null && !isKnown };
}

/** Writes a saved file back, over what is at its path. Needs the lock. */
export function writeSavedFile(
  { dir, replica }: Pick<WorkCopy, 'dir' | 'replica'>,
  { file, note }: Pick<SavedVersion, 'file' | 'note'>,
  backup: Pick<WriteOptions, 'saveAs'> = {},
): void {
  const { storage } = replica.ports;
  const { path, isLink, executable, isPrivate, privateFolders } = note;
  for (const folder of [...foldersAboveAny([path])].reverse())
    if (statOf(dir, folder) === null)
      dir.makeFolder(folder, { isPrivate: privateFolders.includes(folder) });
  if (isLink || statOf(dir, path)?.kind === 'symlink') dir.remove(path, backup);
  if (isLink) dir.symlink(path, Buffer.from(storage.readSync(file) ?? []).toString());
  else
    dir.write(path, piecesOf(storage, file), {
      ...backup,
      executable,
      isPrivate,
      isRestored: true,
    });
}

/**
 * Writes saved files into an empty folder: the newest version of each file below `1`, the one before
 * it below `2`, and so on. Returns the paths in that folder.
 */
export async function writeSavedFilesTo(
  work: WorkCopy,
  dir: WorkDir,
  files: readonly SavedVersionRef[],
): Promise<readonly string[]> {
  const lastNumbers = new Map<string, number>();
  const written: string[] = [];
  for (const saved of files) {
    const { file, note } = await readSavedVersion(work, saved);
    let number = (lastNumbers.get(saved.path) ?? 0) + 1;
    // A file or link may have had the name of another version's folder.
    while (blockingPath(dir, `${number}/${saved.path}`, 'file') !== null) number += 1;
    lastNumbers.set(saved.path, number);
    const path = `${number}/${saved.path}`;
    const privateFolders = note.privateFolders.map((folder) => `${number}/${folder}`);
    writeSavedFile(
      { dir, replica: work.replica },
      { file, note: { ...note, path, privateFolders } },
    );
    written.push(path);
  }
  return written;
}

function* piecesOf(storage: Storage, file: Path): Iterable<Uint8Array> {
  for (let from = 0; ; from += PIECE_BYTES) {
    const piece = storage.readSync(file, from, from + PIECE_BYTES);
    assert(piece !== null, 'a saved file has vanished');
    yield piece;
    if (piece.byteLength < PIECE_BYTES) return;
  }
}
