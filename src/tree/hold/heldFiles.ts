/**
 * The files that wait for a decision (`disputes.ts`) or a merge (`awaitedMerges.ts`). Nothing about them is
 * stored: their worknodes stay marked as outdated, and the tree state has the versions on disk.
 */
import type { Advice } from '../../core/errors.js';
import { memoize } from '../../core/collections.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { workspacePath } from '../../core/hints/commandLine.js';
import { printText } from '../../core/phrase.js';
import { register } from '../../crdt/register.js';
import { defaultOf, holdsConflicts, settingOf } from '../../repo/config/api.js';
import { liveOpLocationsOnNode, liveOpsExceptText, type NodeOp } from '../../repo/fold/api.js';
import { commitKey, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { baseName, isBelowAnyFolder, parentPath } from '../paths/names.js';
import { unpackBase, type TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { withCorrectedBase } from '../text/recordedBase.js';
import { textHeadsOf } from '../text/renderFile.js';
import { isPrivacyUpToDate } from '../write/applyPrivacy.js';
import { NOTHING_HELD, type HeldFiles } from '../write/held.js';
import { fileHashOfBodyValue, isUpToDate } from '../write/upToDate.js';
import { awaitedMerges } from './awaitedMerges.js';
import { nodesOfChange, nodesToHold, openDisputes, type DeliveredFiles } from './disputes.js';
import { writeEarlierVersions } from './earlierVersions.js';
import { unwrittenPath } from '../paths/holds.js';
import { editsOnlyIn } from '../text/editedBase.js';

type CopyOwner = Pick<Replica, 'config' | 'author' | 'authority' | 'device'>;

/**
 * The value of `receive.conflicts` unless it is set. The files show a conflict so that somebody decides
 * it there. A copy that may not write can't, and would only lose the changes of one side.
 */
export function defaultForConflicts({ config, author, authority, device }: CopyOwner): string {
  // A backup that is restored on a new device has never had a right, and must show what was saved.
  const hasHadRight = authority.deviceOf(device).caps.length + author.held.length > 0;
  return hasHadRight && !author.may(['write'], [])
    ? 'hold'
    : defaultOf(config, 'receive.conflicts');
}

function isHolding(owner: CopyOwner): boolean {
  const settings = { 'receive.conflicts': defaultForConflicts(owner), ...owner.config.settings };
  return holdsConflicts({ settings });
}

/** `owner` has the settings and rights. For a guest, that is the copy which hosts it. */
export function findHeldFiles(
  replica: Replica,
  state: TreeState,
  owner: CopyOwner = replica,
): HeldFiles {
  if (!replica.hasDirtyNodes()) return NOTHING_HELD;
  const held = isHolding(owner) ? heldForDisputes(replica, state, owner) : NOTHING_HELD;
  const merges = [...awaitedMerges(replica, state)].filter(([node]) => !held.nodes.has(node));
  if (merges.length === 0) return held;
  const waits = merges.map(([node, why]) => ({ path: replica.view.pathOf(node)!, why }));
  const reasons = waits.flatMap(({ path, why }) =>
    why === 'incomplete' ? [] : unwrittenPath('waits_for_merge', path, why),
  );
  const byPath = new Map(reasons.map((each) => [each.path, each]));
  return {
    ...held,
    nodes: new Set([...held.nodes, ...merges.map(([node]) => node)]),
    reasonAt: (path) => byPath.get(path) ?? held.reasonAt(path),
    reasons: [...held.reasons, ...reasons],
    incomplete: waits.filter(({ why }) => why === 'incomplete').map(({ path }) => path),
  };
}

function heldForDisputes(replica: Replica, state: TreeState, owner: CopyOwner): HeldFiles {
  const disputes = openDisputes(replica);
  if (disputes.length === 0) return NOTHING_HELD;
  const held = nodesToHold(replica, disputes, filesOnDisk(replica, state));
  const causes = new Map<string, string>();
  const all = Array.from(held, ([node, cause]) => {
    const path = replica.view.pathOf(node) ?? state.pathOf(node) ?? '';
    causes.set(path, cause);
    return unwrittenPath('conflict', path, whyHeld(path, cause));
  });
  const byPath = new Map(all.map((each) => [each.path, each]));
  const paths = new Set(byPath.keys());
  const disputed = new Set(disputes.flatMap(({ commits }) => commits.map(commitKey)));
  const isOlder = (node: NodeId): boolean => {
    const [first] = liveOpLocationsOnNode(replica, node);
    return first !== undefined && !disputed.has(commitKey(first.ref));
  };
  const conflicted = disputes.flatMap(({ nodes }) => nodes).filter((node) => held.has(node));
  return {
    nodes: new Set(held.keys()),
    reasonAt: (path) => byPath.get(path),
    conflictAt: (path) => causes.get(path),
    reasons: all.filter(({ path }) => !isBelowAnyFolder(path, paths)),
    lacksOlderFiles: conflicted.some((node) => state.pathOf(node) === null && isOlder(node)),
    async addMissing(input) {
      // A hook would install the earlier versions, which nobody has chosen.
      if (settingOf(owner.config, 'hooks.arrived') !== '') return 0;
      const hasAll = [...held.keys()].every((node) => state.pathOf(node) !== null);
      return hasAll ? 0 : writeEarlierVersions(input, disputes);
    },
  };
}

export const DECIDE = 'decide in a copy that may write: wn conflicts ';

/**
 * Reads the reason that another copy gives for an unwritten file; the protocol has only this text.
 * Returns the conflict's path as a shell argument, or null if the file isn't held for a conflict.
 */
export function awaitedConflict(why: string): string | null {
  return why.includes(DECIDE) ? why.slice(why.lastIndexOf(DECIDE) + DECIDE.length) : null;
}

function whyHeld(path: string, conflicted: string): Advice {
  const message =
    path === conflicted
      ? 'it has a conflict, and receive.conflicts is hold'
      : `its change waits for the conflict in ${conflicted}`;
  return { message, repair: DECIDE + printText(workspacePath(conflicted)) };
}

function filesOnDisk(replica: Replica, state: TreeState): DeliveredFiles {
  const commits = new Map<string, CommitRef>();
  const hasArrivedInPart = memoize(Infinity, (key: string): boolean => {
    const ref = commits.get(key)!;
    return [...nodesOfChange(replica, ref)].some((node) => {
      const known = state.entryOf(node);
      if (known?.type !== 'file') return false;
      if (known.path === replica.view.pathOf(node) && isUpToDate(replica, known)) return true;
      return !commitsAfter(replica, state, known).some((each) => commitKey(each) === key);
    });
  });
  return {
    pathOf: (node) => state.pathOf(node),
    nodeAt: (path) => state.entries.get(path)?.node,
    hasContentOf(node) {
      const known = state.entryOf(node)!;
      const hasMode = known.privacy === undefined || isPrivacyUpToDate(replica, known);
      return hasMode && isUpToDate(replica, known);
    },
    commitsLackedBy(node) {
      const known = state.entryOf(node);
      if (known !== undefined) return commitsAfter(replica, state, known);
      // A new copy lacks the first commit, too, which would hold nearly all files back.
      if (state.entries.size === 0) return [];
      const all = Array.from(liveOpLocationsOnNode(replica, node), ({ ref }) => ref);
      for (const ref of all) commits.set(commitKey(ref), ref);
      return all.filter((ref) => !hasArrivedInPart(commitKey(ref)));
    },
  };
}

/** The commits that have changed a worknode since the version that its entry records. */
function commitsAfter(replica: Replica, state: TreeState, known: TreeEntry): readonly CommitRef[] {
  const { node, path, base, hash } = withCorrectedBase(replica, known);
  const heads = base === null ? null : unpackBase(base).heads;
  const folder = parentPath(path) === '' ? replica.root : state.entries.get(parentPath(path))?.node;
  const isOnDisk = ({ op, ref }: NodeOp): boolean => {
    if (op.op === 'place') return op.name === baseName(path) && op.parent === folder;
    if (heads !== null) return heads.some((head) => replica.history.inPast(ref, head));
    if (op.op !== 'field' || op.path[0] !== ATTRIBUTE.body) return false;
    return fileHashOfBodyValue(register.decode(op.arg, ref.log).value) === hash;
  };
  const ops = [...liveOpsExceptText(replica, node)];
  // The folder has at least the commit that created the worknode.
  const last = ops[Math.max(0, ops.findLastIndex(isOnDisk))];
  const later = ops.filter(
    ({ at, ref }) => at > last!.at && commitKey(ref) !== commitKey(last!.ref),
  );
  const edits = heads === null ? [] : editsOnlyIn(replica, node, textHeadsOf(replica, node), heads);
  return [...later.map(({ ref }) => ref), ...edits];
}
