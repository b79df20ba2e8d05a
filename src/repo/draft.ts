/**
 * A change under construction: ops in groups that stay within the limits of one commit. The id of a
 * new worknode is known immediately, because it depends only on the device, the group's salt, the
 * op's index and the parent.
 */
import type { Canonical } from '../core/encoding/canonical.js';
import { slicesOf } from '../core/collections.js';
import { claimMarkSalt, type ClaimMark } from '../core/model/claimMark.js';
import { decodeGroup, encodeGroup, type OpGroup, type GroupForm } from '../core/model/commit.js';
import { checkCommitMessage } from '../core/model/gate.js';
import { nodeId, type CapId, type DeviceId, type NodeId } from '../core/model/ids.js';
import {
  COMMIT_OP_GROUPS_MAX,
  OP_GROUP_BYTES_TARGET,
  OP_GROUP_OPS_TARGET,
} from '../core/limits.js';
import { changesContent, modifiedTimesOp } from '../core/model/modifiedTimes.js';
import {
  isReplacementMark,
  isControlOp,
  targetOf,
  type FieldPath,
  type NodeType,
  type Op,
} from '../core/model/op.js';
import type { Rng, Spool } from '../core/ports.js';
import { maskSecrets } from '../core/text/secretPatterns.js';
import type { DraftRights } from './rights/draftRights.js';
import { dropMarkSalt, isDropMark, type DropMark } from '../core/model/dropMark.js';

export interface EncodedOpGroup {
  /** Null for a full group of a draft, which keeps only the bytes: they take far less memory. */
  readonly group: OpGroup | null;
  readonly bytes: Uint8Array;
  readonly ops: number;
  readonly form: GroupForm;
  /** Only for a full group, so that making its commit needn't judge each op again. */
  readonly outline?: GroupOutline;
}

interface GroupOutline {
  /** The capabilities that allow all of the group's ops. */
  readonly allowedBy: readonly CapId[];
  readonly lastTextOps: ReadonlyMap<NodeId, number>;
}

const SALT_BYTES = 16;
const NEARLY_FULL = 0.9;
/**
 * The size of the groups once it is clear that a draft needs several. What it takes to fold such a group is freed
 * while it is young, which costs the garbage collector least.
 */
const LATER_GROUP_BYTES = 64 * 1024;
/** Beyond this size, groups go to the spool, and take the disk's space twice for a while. */
const MEMORY_BYTES_MAX = 8 * 1024 * 1024;
/** A commit needs up to two groups for its ops, and one for its entry mark. */
const MARKS_PER_COMMIT_MAX = COMMIT_OP_GROUPS_MAX - 3;

/**
 * Collects the ops of a change, for either an ordinary commit or a strong one
 * (`tree/commit/strongDraft.ts`).
 */
export interface OpSink {
  /** True if texts are written as whole values, because the strong log doesn't merge. */
  readonly whole: boolean;
  /**
   * Only strong drafts have this method. `fill` adds ops to the ordinary commit that is made once
   * the group has accepted the request.
   */
  afterwards?(fill: (draft: OpSink) => void): void;
  /**
   * Only strong drafts have this method. Notes that a write builds on whatever value the field has,
   * as `n++` does.
   */
  noteRelative?(field: { readonly node: NodeId; readonly path: FieldPath }): void;
  /** Only ordinary drafts have this method. It ties the change to a claim, or to dropped lines. */
  mark?(mark: ClaimMark | DropMark): void;
  /** True if the caller will have the group write this op, so the group may own its field. */
  isForGroup?(op: Op): boolean;
  /**
   * Only ordinary drafts have this method. Call it right after adding a file's ops. It does nothing
   * if they leave the content as it is.
   */
  setModifiedTime?(node: NodeId, ms: number): void;
  /** Only ordinary drafts have this method. Announces how many files the draft will create. */
  expectFiles?(count: number): void;
  /** Only strong drafts have this method. Forgets all that was added. */
  clear?(): void;
  /**
   * Set by the caller that fills the draft, to skip the check for secrets. Either the user has let them
   * in, or the content has been checked or committed before.
   */
  takesSecrets?: boolean | undefined;
  /** Tells that check the names of new worknodes. */
  onCreate?: ((node: NodeId, parent: NodeId, name: string, type: NodeType) => void) | undefined;
  /** Count of ops so far. */
  readonly size: number;
  /** The ops so far. Those that create worknodes or change rights may be missing. */
  planned(): Iterable<Op>;
  add(op: Op): void;
  create(parent: NodeId, name: string, type: NodeType): NodeId;
  /** Puts all further ops into a later commit of the same change, if a change may have several. */
  endPart(): void;
}

export class Draft implements OpSink {
  readonly whole = false;
  private readonly full: EncodedOpGroup[] = [];
  /** The control ops, such as grants and revocations, in one list per commit. */
  private readonly control: Op[][] = [[]];
  private salt: Uint8Array;
  private ops: Op[] = [];
  /** The modification times for `ops`, and one of the files that have one. */
  private dated: { readonly node: NodeId; readonly times: Map<number, number> } | null = null;
  private bytes = 0;
  private fullBytes = 0;
  size = 0;
  /** The worknodes that the ops change. Null stands for creations. */
  readonly targets = new Set<NodeId | null>();
  /** The folders in which the ops create worknodes. */
  readonly parents = new Set<NodeId>();
  private kept = false;
  private isCut = false;
  /** Set by the caller that adds a job. It decides which capability the commit cites. */
  submitsJobs = false;
  takesSecrets = false;
  onCreate: OpSink['onCreate'];
  /** A token in a message is masked, since no message needs one. */
  readonly message: string | null;
  /** If set, it takes the bytes of a large draft. The caller closes it after the commit. */
  spool: Spool | undefined;
  private needsParts = false;
  private saltPrefix: Uint8Array | null = null;
  private readonly marks: (ClaimMark | DropMark)[] = [];

  constructor(
    private readonly device: DeviceId,
    private readonly rng: Rng,
    message: string | null,
    readonly rights?: DraftRights,
  ) {
    checkCommitMessage(message);
    this.message = message && maskSecrets(message);
    this.salt = rng.bytes(SALT_BYTES);
  }

  /** Marks each part of the change with `prefix`. Call it before the first op. */
  beginSaltWith(prefix: Uint8Array): void {
    this.saltPrefix = prefix;
    this.salt = Uint8Array.of(...prefix, ...this.salt.subarray(prefix.length));
  }

  /** Marks the draft as worth committing even without ops, so that its message is recorded. */
  keep(): void {
    this.kept = true;
  }

  /** Marks the draft as the commit whose past stays when the roster ends a right. */
  keepAsCut(): void {
    this.kept = this.isCut = true;
  }

  mark(mark: ClaimMark | DropMark): void {
    this.marks.push(mark);
    this.keep();
  }

  /** The groups with the marks, in one list for each commit that they need. */
  markGroups(): readonly (readonly EncodedOpGroup[])[] {
    const groups = this.marks.map((mark) =>
      markGroup(isDropMark(mark) ? dropMarkSalt(mark) : claimMarkSalt(mark)),
    );
    return slicesOf(groups, MARKS_PER_COMMIT_MAX);
  }

  get isEmpty(): boolean {
    return this.size === 0 && !this.kept;
  }

  /** True if it revokes a capability, settles late work or answers a drop. These apply to what the author had seen. */
  get decidesOnPast(): boolean {
    return (
      this.isCut ||
      this.marks.some(({ kind }) => kind === 'settled' || kind === 'answered') ||
      this.control.some((ops) => ops.some(({ op }) => op === 'revoke'))
    );
  }

  revokes(cap: CapId): boolean {
    return this.control.some((ops) => ops.some((op) => op.op === 'revoke' && op.cap === cap));
  }

  /** True if folding the draft at once would take much memory. */
  get isLarge(): boolean {
    return this.fullBytes > OP_GROUP_BYTES_TARGET;
  }

  add(op: Op): void {
    if (!isReplacementMark(op)) this.size += 1;
    if (isControlOp(op)) {
      this.control.at(-1)?.push(op);
      return;
    }
    const bytes = roughBytes(op);
    const isFull =
      this.ops.length >= OP_GROUP_OPS_TARGET || this.bytes + bytes > OP_GROUP_BYTES_TARGET;
    // Workers refuse a job whose fields aren't in the commit that creates it. A full group has room
    // for one more job.
    const completesJob = this.submitsJobs && op.op === 'field';
    if (this.rights?.allowTogether(op) === false || (isFull && !completesJob)) this.endPart();
    this.targets.add(targetOf(op));
    if (op.op === 'create') this.parents.add(op.parent);
    this.ops.push(op);
    this.bytes += bytes;
  }

  /** Starts a new commit for the control ops that follow, because they need another capability. */
  nextRight(): void {
    this.control.push([]);
  }

  /** Frees the memory of a draft that was committed. Only its `targets` stay. */
  dropOps(): void {
    this.full.length = 0;
    // The last group of `commits` shares the old array.
    this.ops = [];
  }

  /** Inserts ops about the author before the draft's own control ops. */
  introduce(ops: readonly Op[]): void {
    this.control[0]?.unshift(...ops);
    this.size += ops.length;
  }

  expectFiles(count: number): void {
    this.needsParts = count > OP_GROUP_OPS_TARGET;
  }

  create(parent: NodeId, name: string, type: NodeType): NodeId {
    // Ends the group early, so that a new file's content is in the commit that creates it.
    const isFirst = this.fullBytes < LATER_GROUP_BYTES && !this.needsParts;
    const bytesMax = isFirst ? OP_GROUP_BYTES_TARGET : LATER_GROUP_BYTES;
    const share = Math.max(this.ops.length / OP_GROUP_OPS_TARGET, this.bytes / bytesMax);
    if (share > NEARLY_FULL) this.endPart();
    this.add({ op: 'create', parent, name, type });
    const node = nodeId(this.device, this.salt, this.ops.length - 1, parent);
    this.rights?.parents.set(node, parent);
    this.onCreate?.(node, parent, name, type);
    return node;
  }

  setModifiedTime(node: NodeId, ms: number): void {
    for (let at = this.ops.length - 1; at >= 0; at--) {
      const op = this.ops[at] as Op;
      const target =
        op.op === 'create' ? nodeId(this.device, this.salt, at, op.parent) : targetOf(op);
      if (target !== node) return;
      if (!changesContent(op)) continue;
      (this.dated ??= { node, times: new Map() }).times.set(at, ms);
      return;
    }
  }

  private opsWithTimes(): readonly Op[] {
    const { ops, dated } = this;
    return dated === null ? ops : [...ops, modifiedTimesOp(dated.node, dated.times)];
  }

  endPart(): void {
    if (this.ops.length === 0) return;
    const ops = this.opsWithTimes();
    const { bytes } = encodedGroup(this.salt, ops, 'plain');
    const allowedBy = this.rights?.capsAllowing(ops) ?? [];
    const outline = { allowedBy, lastTextOps: lastTextOpsIn(ops) };
    const group = { group: null, ops: ops.length, form: 'plain', outline } as const;
    this.fullBytes += bytes.byteLength;
    const spool = this.fullBytes > MEMORY_BYTES_MAX ? this.spool : undefined;
    this.full.push(
      spool ? spooledGroup(group, spool, spool.add(bytes), bytes.length) : { ...group, bytes },
    );
    this.dated = null;
    this.salt = this.rng.bytes(SALT_BYTES);
    if (this.saltPrefix !== null) this.beginSaltWith(this.saltPrefix);
    this.ops = [];
    this.bytes = 0;
  }

  /** All ops so far that change worknodes. */
  *planned(): Iterable<Op> {
    for (const { bytes } of this.full) yield* decodeGroup(bytes).ops;
    yield* this.ops;
  }

  /**
   * The groups of each commit in this change. Control ops come first, because the others may depend
   * on them. The last commit has the message.
   */
  commits(): readonly (readonly EncodedOpGroup[])[] {
    const plain = [...this.full];
    const controls = this.control.filter((ops) => ops.length > 0);
    if (this.ops.length > 0 || this.message !== null || controls.length === 0) {
      plain.push(encodedGroup(this.salt, this.opsWithTimes(), 'plain', this.message));
    }
    if (controls.length === 0) return plain.map((group) => [group]);
    const encoded = controls.map((ops) => [
      encodedGroup(this.rng.bytes(SALT_BYTES), ops, 'control'),
    ]);
    encoded.at(-1)?.push(...plain.slice(0, 1));
    return [...encoded, ...plain.slice(1).map((group) => [group])];
  }
}

/** Each use of its `bytes` reads them from the spool. */
function spooledGroup(
  group: Omit<EncodedOpGroup, 'bytes'>,
  spool: Spool,
  offset: number,
  length: number,
): EncodedOpGroup {
  return {
    ...group,
    get bytes() {
      return spool.read(offset, length);
    },
  };
}

/** The index of the last op on each text. */
export function lastTextOpsIn(ops: readonly Op[]): ReadonlyMap<NodeId, number> {
  const last = new Map<NodeId, number>();
  ops.forEach((op, index) => op.op === 'text' && last.set(op.node, index));
  return last;
}

/** A control group without ops, whose salt is a mark. */
export function markGroup(salt: Uint8Array): EncodedOpGroup {
  return encodedGroup(salt, [], 'control');
}

function encodedGroup(
  salt: Uint8Array,
  ops: readonly Op[],
  form: GroupForm,
  msg: string | null = null,
): EncodedOpGroup {
  const group: OpGroup = { salt, scope: null, msg, ops };
  return { group, bytes: encodeGroup(group), ops: ops.length, form };
}

const SMALL_OP_BYTES = 96;

/** Estimates the encoded length of an op. The estimate is never much too small. */
function roughBytes(op: Op): number {
  if (op.op === 'field') return SMALL_OP_BYTES + roughValueBytes(op.arg);
  if (op.op !== 'text') return SMALL_OP_BYTES + ('name' in op ? op.name.length * 3 : 0);
  return op.runs.reduce(
    (sum, [, what]) => sum + 10 + (typeof what === 'string' ? Buffer.byteLength(what) : 0),
    SMALL_OP_BYTES,
  );
}

const HEAD_BYTES_MAX = 9;

function roughValueBytes(value: Canonical): number {
  if (typeof value === 'string') return HEAD_BYTES_MAX + value.length * 3;
  if (typeof value !== 'object' || value === null) return HEAD_BYTES_MAX;
  if (value instanceof Uint8Array) return HEAD_BYTES_MAX + value.byteLength;
  let bytes = HEAD_BYTES_MAX;
  if (value instanceof Map) {
    for (const [name, item] of value as ReadonlyMap<string, Canonical>) {
      bytes += roughValueBytes(name) + roughValueBytes(item);
    }
  } else {
    for (const item of value as readonly Canonical[]) bytes += roughValueBytes(item);
  }
  return bytes;
}
