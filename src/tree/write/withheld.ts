/**
 * Finds the committed files that incoming changes must leave alone, because a `.wnignore` names them
 * (`../scan/unsynced.ts`). A rule counts already in the pull that brings it.
 */
import { utf8 } from '../../core/bytes.js';
import { decodeSettingsFile } from '../../core/text/textForm.js';
import { baseName } from '../paths/names.js';
import { isSideFile } from '../scan/temporaryNames.js';
import { unsyncedTest, WN_IGNORE, type UnsyncedTest } from '../scan/unsynced.js';
import { fileHash, renderNode, type RenderedFile } from '../text/renderFile.js';
import type { WritePlanInput } from './plan.js';
import type { WriteTargets } from './targets.js';

type Places = Omit<WritePlanInput, 'schema'>;

/** Judges by the ignore files as they will be once the view is written. */
export function unsyncedAfterWriting({ replica, dir, state }: Places): UnsyncedTest {
  return unsyncedTest(dir, (path) => {
    const [bytes, known] = [dir.read(path), state.entries.get(path)];
    const text = bytes === null ? null : decodeSettingsFile(bytes);
    const incoming = committedFile(replica, path);
    if (incoming?.hash === known?.hash) return bytes;
    const isEdited = bytes !== null && fileHash(bytes) !== known?.hash;
    const arrived = incoming?.read();
    const texts = [arrived && decodeSettingsFile(arrived), isEdited ? text : null];
    return utf8(texts.map((each) => each ?? '').join('\n'));
  });
}

/** Judges by the committed ignore files alone. */
export function unsyncedInWorkspace({ replica, dir }: Places): UnsyncedTest {
  return unsyncedTest(dir, (path) => committedFile(replica, path)?.read() ?? null);
}

/** Whether an earlier wn has committed a side file of SQLite at this path. */
export function isCommittedSideFile(
  { replica, dir }: Pick<Places, 'replica' | 'dir'>,
  path: string,
): boolean {
  return isSideFile(dir, path, (file) => {
    const [head = null] = committedFile(replica, file)?.pieces() ?? [];
    return head;
  });
}

function committedFile(replica: Places['replica'], path: string): RenderedFile | null {
  const node = replica.view.entry(path)?.node;
  const shown = node === undefined ? null : renderNode(replica, node, path);
  return shown?.type === 'file' ? shown : null;
}

/** If a `.wnignore` is among the targets, all files here that don't sync. Else none. */
export function unsyncedByChangedRules(
  { state }: Places,
  targets: WriteTargets,
  isUnsynced: UnsyncedTest,
): string[] {
  const isRules = [...targets.values()].some((entry) => baseName(entry?.path ?? '') === WN_IGNORE);
  if (!isRules) return [];
  const files = [...state.entries.values()].filter(({ type }) => type !== 'folder');
  return files.filter(isUnsynced).map(({ path }) => path);
}
