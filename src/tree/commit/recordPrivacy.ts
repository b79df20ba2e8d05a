/** Commits the private bit of files and folders. */
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import { registerOverwriteOp, registerWriteOp } from '../fields/fieldOps.js';
import type { RestrictedTest } from '../scan/restricted.js';
import type { ScannedItem } from '../scan/scan.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { isPrivacyChanged, recordedPrivacy, type RecordedPrivacy } from '../snapshot/privacy.js';

export class PrivacyRecorder {
  /** The worknodes that become private although their mode doesn't say so. */
  readonly restricted = new Set<NodeId>();
  private readonly privateNodes = new Set<NodeId>();

  constructor(
    private readonly replica: Replica,
    private readonly draft: OpSink,
    private readonly isRestricted: RestrictedTest,
  ) {}

  /** Call it before the content is added: a large draft is sent in parts, which may arrive apart. */
  addNew(node: NodeId, item: ScannedItem): void {
    if (!this.becomesPrivate(node, item)) return;
    this.privateNodes.add(node);
    this.draft.add(privateBitOp(this.replica, node));
  }

  addChange({ node, type, privacy }: TreeEntry, item: ScannedItem): void {
    const { replica, draft } = this;
    const isChanged = item.hasNewPrivacy ?? isPrivacyChanged(privacy, item.stat);
    const isPrivate = isChanged ? this.becomesPrivate(node, item) : privacy?.isPrivate === true;
    if (isPrivate) this.privateNodes.add(node);
    if (!isChanged) return;
    // One private folder among united ones makes them all private.
    const united = type === 'folder' ? replica.view.entryOf(node)?.united : undefined;
    for (const each of isPrivate ? [node] : (united ?? [node]))
      draft.add(registerOverwriteOp(replica, each, [ATTRIBUTE.private], isPrivate));
  }

  /** What to record in the tree state for a worknode that was added. */
  privacyOf(node: NodeId, { stat }: ScannedItem): RecordedPrivacy {
    return recordedPrivacy(this.privateNodes.has(node), stat);
  }

  private becomesPrivate(node: NodeId, { path, stat }: ScannedItem): boolean {
    if (stat.isPrivate === true) return true;
    if (!this.isRestricted(path, stat)) return false;
    this.restricted.add(node);
    return true;
  }
}

/** Makes a new worknode private. */
export function privateBitOp(replica: Replica, node: NodeId): ReturnType<typeof registerWriteOp> {
  return registerWriteOp(replica, node, [ATTRIBUTE.private], true, undefined);
}
