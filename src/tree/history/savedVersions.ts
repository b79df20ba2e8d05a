/**
 * Keeps the uncommitted edits that a restore replaces, and reads them for `wn restore --saved`. A note
 * beside such a file has the hash of the committed version, if the edit began from that version.
 */
import { utf8 } from '../../core/bytes.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { WorkDir, WriteOptions } from '../../core/ports.js';
import type { ViewEntry } from '../../repo/view.js';
import { nodeAt, type WorkCopy } from '../commit/workCopy.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { interruptiblyIfLarge } from '../text/fileBytes.js';
import { fileHash, renderNode } from '../text/renderFile.js';
import { savedCopyPath } from '../write/materialise.js';
import { compareWithDisk, statOf } from '../write/onDisk.js';
import { isUpToDate } from '../write/upToDate.js';

const NOTE_SUFFIX = '.from';

export interface SavedVersion {
  readonly entry: ViewEntry;
  readonly bytes: Uint8Array;
  /** True if the committed file has changed since the edit began, and differs from `bytes`. */
  readonly lacksChanges: boolean;
}

/**
 * The options for a write that keeps the present file, unless it is committed. This device may lack
 * the right to commit it, or somebody may have typed since.
 */
export async function prepareBackup(
  work: WorkCopy,
  { entries }: TreeState,
  { node, path }: ViewEntry,
): Promise<Pick<WriteOptions, 'saveAs'>> {
  const { dir, replica } = work;
  const known = entries.get(path);
  if (await interruptiblyIfLarge(work, path, () => isCommitted(dir, known))) return {};
  const { storage, clock } = replica.ports;
  const saveAs = savedCopyPath(storage, clock.wallMs(), replica.view.entry(path)?.node ?? node);
  // After a lost race, the entry has the winner's hash, although the edited fields never showed that.
  const isOfCurrent = known !== undefined && isUpToDate(work.shown, known);
  if (isOfCurrent && statOf(dir, path)?.kind === 'file')
    await storage.replace(saveAs + NOTE_SUFFIX, utf8(known.hash), false).catch(rethrowIfBug);
  return { saveAs };
}

export function isCommitted(dir: WorkDir, known: TreeEntry | undefined): boolean {
  return known !== undefined && compareWithDisk(dir, known).is === 'same';
}

/** The newest uncommitted version that a pull or a restore has replaced. Throws `not_found`. */
export async function readSavedVersion(work: WorkCopy, path: string): Promise<SavedVersion> {
  const { storage } = work.replica.ports;
  const node = nodeAt(work.shown, path);
  const saved = (await storage.list('tree/saved')).filter((file) => file.endsWith(`-${node}`));
  const newest = saved.at(-1) ?? '';
  const bytes = newest === '' ? null : await storage.read(newest);
  const entry = work.shown.view.entry(path);
  if (bytes === null || entry === null) {
    throw new WnError('not_found', `no replaced version of ${path || '.'} is kept`, {
      hint: say`what was committed comes back with: ${wn('restore', [asTyped('PATH')], { at: 'REV' })}`,
    });
  }
  // A pull writes no note, since it saves an edit only when it brings changes to that file.
  const edited = Buffer.from((await storage.read(newest + NOTE_SUFFIX)) ?? []).toString();
  const now = renderNode(work.shown, node, path);
  const isKnown = now?.type === 'file' && (now.hash === edited || now.hash === fileHash(bytes));
  return { entry, bytes, lacksChanges: !isKnown };
}
