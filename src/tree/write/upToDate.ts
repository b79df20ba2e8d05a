/** Compares the recorded state of files with the view, without reading the files. */
import { utf8 } from '../../core/bytes.js';
import { repositoryFinder } from '../../core/innerRepository.js';
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { orNull } from '../../core/errors.js';
import { OPEN_FOR_WRITING } from '../../core/fileStat.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import type { WorkDir } from '../../core/ports.js';
import { ITEMS_PER_STEP } from '../../core/progress.js';
import { sameHeads } from '../../crdt/text/op.js';
import type { Value } from '../../crdt/value.js';
import { currentBlobRefs, decodeBlobRef } from '../../repo/blobs/api.js';
import type { Replica } from '../../repo/replica.js';
import { unpackBase, type BaseVersion, type TreeEntry } from '../snapshot/entry.js';
import { equalFieldsOrUnset } from '../fields/field.js';
import { unsyncedTest } from '../scan/unsynced.js';
import { isPrivacyUpToDate } from './applyPrivacy.js';
import { statOf } from './onDisk.js';
import { hasLaterOwnEdit, withCorrectedBase } from '../text/recordedBase.js';
import { currentBase, fileHash, textHeadsOf, renderNode } from '../text/renderFile.js';
import { hasHadWholeText } from '../text/rewrites.js';
import type { TreeState } from '../snapshot/state.js';
import { writeTargetsOf, type WriteTargets } from './targets.js';
import { heldPointOf } from '../scan/heldDisks.js';
import { whyLinkIsUnwritten } from './unwrittenLinks.js';
import { unwrittenPath, type UnwrittenPath } from '../paths/holds.js';

const COMPARED_NOTE = 'compared';

/** Whether an entry has the content that its worknode shows now, regardless of the path. */
export function isUpToDate(replica: Replica, known: TreeEntry): boolean {
  if (known.type === 'folder') return true;
  const { view } = replica;
  const body = view.attribute(known.node, ATTRIBUTE.body);
  if (known.type === 'symlink') return fileHashOfBodyValue(body) === known.hash;
  const executable = view.attribute(known.node, ATTRIBUTE.executable) === true;
  if (known.stamp === null || known.stamp.executable !== executable) return false;
  const isText = view.attribute(known.node, ATTRIBUTE.format) !== 'whole' || body === undefined;
  if (!isText) return known.base === null && fileHashOfBodyValue(body) === known.hash;
  if (known.base === null) return false;
  const base = unpackBase(known.base);
  if (!sameBase(base, replica, known.node)) {
    // The hash comes first, because it costs less than the text of an earlier version.
    const mayLag = hasLaterOwnEdit(replica, known, base) && rendersToRecordedHash(replica, known);
    const corrected = mayLag ? withCorrectedBase(replica, known) : known;
    return corrected !== known && isUpToDate(replica, corrected);
  }
  // The strong log names its versions by their place in it, which changes when the log is
  // recovered.
  const isMerged = view.strongText(known.node) === null;
  // Several heads may have been merged by an older program, with other rules.
  const isExact =
    isMerged && base.heads.length < 2 && base.exact && currentBase(replica, known.node).exact;
  const isSameText = isExact && view.formerTexts(known.node).length === 0;
  return isSameText || rendersToRecordedHash(replica, known);
}

/** The targets of `nodes` whose entries differ from the view. */
function outdatedTargets(
  replica: Replica,
  state: TreeState,
  nodes: readonly NodeId[],
): WriteTargets {
  const outdated = [...writeTargetsOf(replica, state, nodes)].filter(([node, entry]) => {
    const known = state.entryOf(node);
    if (known?.path !== entry?.path) return true;
    if (known === undefined) return false;
    // After an upgrade, the modes haven't been looked at yet.
    const hasMode = known.privacy === undefined || isPrivacyUpToDate(replica, known);
    return !isUpToDate(replica, known) || !hasMode;
  });
  return new Map(outdated);
}

/**
 * Like `unwrittenPaths`, for a command that doesn't update the files. A rebuild of the index marks every
 * worknode, and only an update may remove the marks, because it also commits merges for them. So this
 * notes which worknodes differ. The note holds until the index, the tree state or a setting changes.
 */
export async function unwrittenPathsComparedOnce(
  replica: Replica,
  state: TreeState,
  dir: WorkDir,
): Promise<readonly string[]> {
  const { shownGeneration, config, progress } = replica;
  const basis =
    shownGeneration && JSON.stringify([shownGeneration, state.lastNumber, config.settings]);
  const noted = decodeCheckedJson(replica.note(COMPARED_NOTE).get()) as ComparedNote | null;
  const nodes = noted?.basis === basis ? noted.nodes : replica.dirtyNodes();
  const compare = () => {
    const outdated = outdatedTargets(replica, state, nodes);
    return { outdated, paths: unwrittenPaths(replica, state, dir, outdated) };
  };
  if (nodes.length <= ITEMS_PER_STEP) return compare().paths;
  const { outdated, paths } = await progress.interruptible(compare);
  if (basis && outdated.size <= ITEMS_PER_STEP) {
    const note: ComparedNote = { basis, nodes: [...outdated.keys()] };
    await replica.tryWriteNote(COMPARED_NOTE, encodeCheckedJson(note));
  }
  return paths;
}

interface ComparedNote {
  readonly basis: string;
  readonly nodes: readonly NodeId[];
}

/**
 * Paths whose changes aren't written to disk yet. A file that others deleted may already be gone
 * here.
 */
export function unwrittenPaths(
  replica: Replica,
  state: TreeState,
  dir: WorkDir,
  outdated = outdatedTargets(replica, state, replica.dirtyNodes()),
): readonly string[] {
  const paths = new Set(state.leftovers);
  const [isUnsynced, repositoryOf] = [unsyncedTest(dir), repositoryFinder(dir)];
  for (const [node, entry] of outdated) {
    const known = state.entryOf(node);
    const path = entry?.path ?? known?.path;
    if (path === undefined) continue;
    if (entry && !known && whyLinkIsUnwritten(replica, dir, entry, known) !== null) continue;
    if (heldPointOf(dir, path) !== undefined) {
      paths.add(path);
      continue;
    }
    const inside = [known, entry].find((each) => each && repositoryOf(each.path) !== undefined);
    if (inside) {
      if (!isUnsynced(inside)) paths.add(inside.path);
      continue;
    }
    if (
      isUnsynced({ path, type: replica.view.typeOf(node) }) &&
      (known ?? statOf(dir, path)) !== null
    )
      continue;
    if (entry !== null || statOf(dir, path) !== null) paths.add(path);
  }
  return [...paths].sort();
}

/** Those of the unwritten paths whose files a program is using, also at the path before a move. */
export function pathsInUse(
  { view }: Replica,
  state: TreeState,
  dir: WorkDir,
  paths: readonly string[],
): readonly UnwrittenPath[] {
  const onDisk = (path: string): string => {
    const entry = view.entry(path);
    return (entry && state.pathOf(entry.node)) ?? path;
  };
  const open = dir.openForWriting(paths.map(onDisk).filter((path) => state.entries.has(path)));
  return paths.flatMap((path) => {
    const why =
      orNull(() => dir.whyInUse(onDisk(path))) ??
      (open.has(onDisk(path)) ? OPEN_FOR_WRITING : null);
    return why === null ? [] : unwrittenPath('in_use', path, why);
  });
}

/** Whether the file shown at a path lacks some of its chunks, or those of a text that it may merge with. */
export function lacksChunks({ view }: Replica, path: string): boolean {
  const node = view.entry(path)?.node;
  if (node === undefined) return false;
  const content = view.content(node);
  const rivals = hasHadWholeText({ view }, node) ? currentBlobRefs(view.record(node)) : [];
  return [...(content.kind === 'blob' ? [content.ref] : []), ...rivals].some(
    (ref) => !view.holdsBlob(ref),
  );
}

/** Whether the view renders to the entry's hash. Exact, but slower than comparing versions. */
export function rendersToRecordedHash(replica: Replica, { node, path, hash }: TreeEntry): boolean {
  const shown = renderNode(replica, node, path);
  return shown?.type === 'file' && shown.hash === hash;
}

function sameBase(base: BaseVersion, replica: Replica, node: NodeId): boolean {
  if (!sameHeads(base.heads, textHeadsOf(replica, node))) return false;
  const now = currentBase(replica, node);
  if (base.form.eol !== now.form.eol || base.form.bom !== now.form.bom) return false;
  if (base.fields.size !== now.fields.size) return false;
  return [...now.fields].every(([name, field]) => equalFieldsOrUnset(base.fields.get(name), field));
}

/** Tagged hash of the file that a body register's value stands for. */
export function fileHashOfBodyValue(value: Value | undefined): string | null {
  if (value instanceof Uint8Array) return fileHash(value);
  if (typeof value === 'string') return fileHash(utf8(value));
  return value === undefined ? null : (decodeBlobRef(value)?.hash ?? null);
}
