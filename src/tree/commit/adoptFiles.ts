/**
 * Compares the files of a folder that joins a workspace with the workspace's. People may have
 * copied their notes to both machines, or come from another program. Equal files stay. Texts are
 * united if one only has more lines. For all other files, both versions are kept. Content that
 * exists only in this folder is never replaced. `materialise.ts` writes the files that are new
 * here.
 */
import { utf8 } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import type { FileStat, Storage, WorkDir } from '../../core/ports.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import type { TreeState } from '../snapshot/state.js';
import type { HeldFiles } from '../write/held.js';
import { statSignatureOf, type TreeEntry } from '../snapshot/entry.js';
import { privacyAsFound } from '../snapshot/privacy.js';
import { whyFieldsInvalid } from '../text/invalid.js';
import { IGNORE_FILES, isIgnored } from '../scan/ruleFiles.js';
import { keptNewPathTest, readPrivateRecord } from '../private/record.js';
import { keepingPrivate } from '../private/review.js';
import { secretsIn, versionOnDisk } from '../scan/fileSecrets.js';
import { secretCheckOf } from '../scan/secretCheck.js';
import { savedCopyPath } from '../write/materialise.js';
import { whyUnsafePath, baseName, joinPath, parentPath } from '../paths/names.js';
import { statOf, unlessPathFault } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';
import { unsyncedInWorkspace } from '../write/withheld.js';
import { renderNode, type RenderedFile } from '../text/renderFile.js';
import { mergeCopiesWithoutBase } from './uniteCopies.js';
import { readFileBytes, type FileBytes } from '../text/fileBytes.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';

/** A file that differs: the workspace's version keeps the name, and the local one gets another. */
export interface RenamedLocalFile {
  readonly path: string;
  readonly kept: string;
}

/** The results of comparing the folder's files with the workspace's. */
export interface ReconciledFiles {
  readonly equal: number;
  /** Files that have the lines of both now. */
  readonly merged: readonly string[];
  readonly apart: readonly RenamedLocalFile[];
  /** Files of the workspace that weren't here. */
  readonly newThere: number;
}

/**
 * A marker file. While it exists, incoming files must be compared with those that were in the
 * folder before it joined.
 */
const NOTED = 'tree/taken-in';
const ENTRIES_PER_RECORD = 512;
const ENDING_CHARS_MAX = 16;
const DEVICE_CHARS_MAX = 32;

interface AdoptionMarker extends ReconciledFiles {
  /** The device's name, which files that differ get as a suffix. */
  readonly name: string;
}

const BLANK: AdoptionMarker = { name: '', equal: 0, merged: [], apart: [], newThere: 0 };

/** Starts comparing everything that arrives with the files in the folder. */
export async function beginReconcilingFiles(storage: Storage, name: string): Promise<void> {
  await note(storage, { ...BLANK, name });
}

export function isReconcilingFiles(storage: Storage): boolean {
  return readMarker(storage) !== null;
}

/** Ends the comparison and returns its results; null if the folder was empty. */
export async function endReconcilingFiles(storage: Storage): Promise<ReconciledFiles | null> {
  const noted = readMarker(storage);
  if (noted === null) return null;
  await storage.remove(NOTED);
  const { equal, merged, apart, newThere } = noted;
  return { equal, merged, apart, newThere };
}

async function note(storage: Storage, noted: AdoptionMarker): Promise<void> {
  await storage.replace(NOTED, utf8(JSON.stringify(noted)));
}

function readMarker(storage: Storage): AdoptionMarker | null {
  const bytes = storage.readSync(NOTED);
  if (bytes === null) return null;
  // A damaged marker still counts, and only its counts and the device's name are lost.
  return (parseJson(bytes) as AdoptionMarker | undefined) ?? BLANK;
}

/**
 * Compares the workspace's files with the local files at the same paths. Call it under the writer
 * lock. If the process is killed, the next call continues where this one stopped.
 */
export async function reconcileExistingFiles(
  input: WritePlanInput,
  heldFiles: (state: TreeState) => HeldFiles,
): Promise<void> {
  const noted = readMarker(input.replica.ports.storage);
  if (noted !== null)
    await keepingPrivate(input, () => reconcile(input, noted, heldFiles(input.state)));
}

async function reconcile(
  input: WritePlanInput,
  noted: AdoptionMarker,
  held: HeldFiles,
): Promise<void> {
  const { replica, state } = input;
  const { storage } = replica.ports;
  const seen = { ...noted, merged: [...noted.merged], apart: [...noted.apart] };
  const isUnsynced = unsyncedInWorkspace(input);
  const omitted = new OmittedFolders(replica);
  let put: TreeEntry[] = [];
  const record = async (): Promise<void> => {
    await state.store(replica, put);
    await note(storage, seen);
    put = [];
  };
  for (const entry of replica.view.walk()) {
    const { path } = entry;
    if (omitted.has(entry) || held.nodes.has(entry.node)) continue;
    if (state.entries.has(path) || whyUnsafePath(path) !== null || isUnsynced(entry)) continue;
    // A file that can't be read or written waits, like anything else that is in the way.
    const met = unlessPathFault(() => compareWithLocal(input, entry, noted.name));
    if (met === null || met === 'left') continue;
    if (met === 'free') seen.newThere += entry.type === 'folder' ? 0 : 1;
    else if ('kept' in met) seen.apart.push(met);
    else {
      put.push(met.entry);
      if (met.isMerged) seen.merged.push(path);
      else seen.equal += 1;
    }
    if (put.length >= ENTRIES_PER_RECORD) await record();
  }
  await record();
}

type Comparison =
  | 'free'
  | 'left'
  | RenamedLocalFile
  | { readonly entry: TreeEntry; readonly isMerged: boolean };

function compareWithLocal(input: WritePlanInput, entry: ViewEntry, name: string): Comparison {
  const { replica, dir, nowMs } = input;
  const { path, node, type } = entry;
  const stat = statOf(dir, path) ?? respelled(input, path);
  if (stat === null) return 'free';
  if (stat.kind === 'other' || (type === 'folder' && stat.kind === 'folder')) return 'left';
  const shown = renderNode(replica, node, path);
  if (shown === null) return 'left';
  if (shown.type === 'symlink' && dir.readLink(path) === shown.target) {
    const stamp = statSignatureOf(stat, nowMs());
    const { hash } = shown;
    return {
      entry: { path, node, type, stamp, hash, base: null, invalid: false },
      isMerged: false,
    };
  }
  const isFile = shown.type === 'file' && stat.kind === 'file';
  const local = isFile ? readFileBytes(dir, path, stat.size) : null;
  const isSecret = (): boolean =>
    secretsIn(versionOnDisk(dir, path, stat)).length > 0 ||
    secretCheckOf(input).encryptedByGit(path, false) !== null;
  // An ignore file has to stay in place, or its rules would stop.
  const isPrivate = (): boolean =>
    !IGNORE_FILES.includes(baseName(path)) &&
    (isIgnored(dir, path, stat.kind === 'folder') ||
      keptNewPathTest(readPrivateRecord(replica.ports.storage).kept)(path) ||
      (local !== null && isSecret()));
  if (shown.type === 'file' && local !== null) {
    const isEqual = local.hash === shown.hash;
    const united = isEqual ? local : mergeCopiesWithoutBase(input, entry, shown, local);
    // The next commit would send the lines of a private file as an edit.
    if (united !== null && (united.hash === shown.hash || !isPrivate())) {
      return { entry: put(input, entry, shown, local, united), isMerged: !isEqual };
    }
  }
  return keepApart(input, path, name, isPrivate());
}

/**
 * A file copied from a Mac can have the same name with its accents as separate characters. Gives it
 * the workspace's spelling. Null if there is none.
 */
function respelled({ replica, dir }: WritePlanInput, path: string): FileStat | null {
  const spelled = (['NFC', 'NFD'] as const)
    .map((form) => joinPath(parentPath(path), baseName(path).normalize(form)))
    .find((other) => other !== path && replica.view.entry(other) === null && dir.stat(other));
  return spelled === undefined ? null : dir.rename(spelled, path);
}

/**
 * Writes the merged content. The returned entry records the workspace's version, so the lines that
 * only the local file had count as an uncommitted edit.
 */
function put(
  { replica, dir, schema, nowMs }: WritePlanInput,
  { path, node }: ViewEntry,
  { hash, base, executable, isPrivate }: RenderedFile,
  local: FileBytes,
  united: FileBytes,
): TreeEntry {
  const saveAs = savedCopyPath(replica.ports.storage, nowMs(), node);
  const isThere = local.hash === united.hash;
  const stat = isThere
    ? dir.setExecutable(path, executable)
    : dir.write(path, united.pieces(), { executable, isPrivate, saveAs });
  const isEdited = united.hash !== hash;
  const stamp = { ...statSignatureOf(stat, nowMs()), executable, ...(isEdited && { mtimeMs: -1 }) };
  const invalid = whyFieldsInvalid(path, united.bytes, schema) !== null;
  const privacy = privacyAsFound(isPrivate, stat);
  return { path, node, type: 'file', stamp, hash, base, invalid, privacy };
}

/**
 * Renames the local file to a free name in its folder. An ignored or secret file might be committed
 * under the new name. So it goes into a new folder of that name, which both `wn` and Git ignore.
 */
export function keepApart(
  { replica, dir }: Pick<WritePlanInput, 'replica' | 'dir'>,
  path: string,
  name: string,
  isPrivate: boolean,
): RenamedLocalFile {
  const free = freeName(path, name, (other) => isFree(replica, dir, other));
  const kept = isPrivate ? joinPath(free, baseName(path)) : free;
  if (isPrivate) {
    dir.makeFolder(free);
    dir.write(joinPath(free, '.gitignore'), utf8('*\n'));
  }
  dir.rename(path, kept);
  return { path, kept };
}

function isFree({ view }: Replica, dir: WorkDir, path: string): boolean {
  return whyUnsafePath(path) === null && view.entry(path) === null && dir.stat(path) === null;
}

/** `todo (lap).md`, or `todo (lap 2).md` if that is taken. */
function freeName(path: string, device: string, isFree: (path: string) => boolean): string {
  const name = baseName(path);
  const dot = name.lastIndexOf('.');
  const hasEnding = dot > 0 && name.length - dot <= ENDING_CHARS_MAX;
  const [stem, ending] = hasEnding ? [name.slice(0, dot), name.slice(dot)] : [name, ''];
  const safe =
    device
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .slice(0, DEVICE_CHARS_MAX)
      .trim() || 'here';
  for (let count = 1; ; count++) {
    const suffix = ` (${count === 1 ? safe : `${safe} ${count}`})${ending}`;
    for (let length = stem.length; length >= 0; length -= 8) {
      const other = joinPath(parentPath(path), stem.slice(0, length) + suffix);
      if (isFree(other)) return other;
      if (whyUnsafePath(other) === null) break;
    }
  }
}
