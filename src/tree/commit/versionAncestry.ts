/**
 * Finds where the versions in a conflict of whole texts come from. A commit's past can't tell: whoever
 * saves during a conflict has all versions in that past, but has edited only one. A write names that
 * version in `replaces`, and a text op in its base.
 */
import { lowerBound } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY_FIELD_PATH } from '../../core/model/op.js';
import { encodeText } from '../../core/text/textForm.js';
import { register, type RegisterArg } from '../../crdt/register.js';
import { fieldState, type FieldLoser } from '../../crdt/registry.js';
import type { TextOpId } from '../../crdt/text/op.js';
import { sameValue } from '../../crdt/value.js';
import { liveOpsOnNode, newestEditStamp, newestHiddenEditStamp } from '../../repo/fold/api.js';
import {
  belongToSameChange,
  commitKey,
  commitOfStamp,
  commonFrontier,
  includes,
  joinedFrontier,
  type CommitRef,
  type Frontier,
} from '../../repo/history/api.js';
import { nodeAtFrontier, type FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isKeepingOp } from './keepEdited.js';
import { bytesOfWhole } from '../text/contentSides.js';
import { isSmallEdit } from '../text/mergeBytes.js';
import { fieldsShown, renderDocumentAtPath, renderNode, textFormOf } from '../text/renderFile.js';
import { firstStampFinder, isWholeWrite } from '../text/versionAuthors.js';
import { stampOfTextOp } from '../text/wholeTextWrites.js';

/** What one change has done to the file. A large change has several commits. */
interface Save {
  /** Its last commit, and its last op. */
  ref: CommitRef;
  at: Stamp;
  /** Its own write of the body, which follows those of the rivals that it writes again. */
  write?: RegisterArg;
  /** The version that its first text op has edited. */
  heads?: readonly TextOpId[];
  /** True if it may have written somebody else's version again. */
  repeats?: boolean;
}

interface Ancestors {
  /** A version's last save, and those that it was edited from, back to one that saw no conflict. */
  readonly saves: readonly Save[];
  /** The commits that the version had before the conflict. Null if a save doesn't name its version. */
  readonly origin: Frontier | null;
}

export interface VersionStart {
  readonly at: Stamp;
  readonly bytes: Uint8Array;
  readonly isEditedOnlyBy: (authorOf: FieldLoser) => boolean;
}

export class VersionAncestry {
  private readonly path: string;
  private readonly saveByCommit = new Map<string, Save>();
  private readonly ancestors: ReadonlyMap<FieldLoser, Ancestors>;
  private firstStampOf: ((written: Stamp) => Stamp) | undefined;

  /** `sides` are the versions in conflict, with the stamps of their first authors. */
  constructor(
    private readonly replica: Replica,
    private readonly node: NodeId,
    sides: readonly FieldLoser[],
  ) {
    this.path = replica.view.pathOf(node) ?? '';
    this.readSaves();
    const text = sides.find(({ value }) => typeof value === 'string');
    const heads = replica.view.record(node).document?.heads ?? [];
    const lastEdits = (side: FieldLoser): readonly Stamp[] =>
      side === text ? heads.map((head) => stampOfTextOp(replica, head)) : (side.alsoAt ?? []);
    this.ancestors = new Map(
      sides.map((side) => [side, this.ancestorsOf([side.at, ...lastEdits(side)])]),
    );
  }

  /** The side's file. Null if it is too large for a text, or isn't here. */
  bytesOf({ value }: Pick<FieldLoser, 'value'>): Uint8Array | null {
    const { replica } = this;
    return typeof value === 'string' ? this.rendered(replica, value) : bytesOfWhole(replica, value);
  }

  /** The side as its author wrote it. Null unless small edits have followed during the conflict. */
  startOf(side: FieldLoser): VersionStart | null {
    const { saves } = this.ancestors.get(side)!;
    const others = [...this.ancestors].flatMap(([each, found]) => (each === side ? [] : found));
    const isShared = ({ ref }: Save): boolean =>
      others.every(({ origin }) => origin !== null && includes(origin, ref));
    const own = saves.filter((save) => !isShared(save)).reverse();
    if (own.length < 2) return null;
    const now = this.bytesOf(side);
    const isRewrittenLater = (at: number): boolean => !isSmallEdit(this.bytesAfter(own[at]!), now);
    const first = isRewrittenLater(0) ? lowerBound(own.length - 1, isRewrittenLater) : 0;
    const [start, ...edits] = own.slice(first);
    const bytes = edits.length === 0 ? null : this.bytesAfter(start!);
    const isEditedOnlyBy = ({ at }: FieldLoser): boolean =>
      edits.every(({ ref }) => ref.log === stampLog(at));
    return bytes && { at: start!.at, bytes, isEditedOnlyBy };
  }

  /** The newest file from which both sides were made. Null if that is unknown, or isn't here. */
  baseOf(one: FieldLoser, other: FieldLoser): Uint8Array | null {
    const [a, b] = [this.ancestors.get(one)!, this.ancestors.get(other)!];
    const ofOther = new Set(b.saves);
    const shared = a.saves.find((save) => ofOther.has(save));
    // With one of the sides as the base, the other would win every place.
    if (shared !== undefined)
      return shared === a.saves[0] || shared === b.saves[0] ? null : this.bytesAfter(shared);
    if (a.origin === null || b.origin === null) return null;
    const common = commonFrontier([a.origin, b.origin]);
    if ([a, b].some(({ saves }) => includes(common, saves[0]!.ref))) return null;
    const then = nodeAtFrontier(this.replica, this.node, common);
    if (then.view.record(this.node).created === null) return null;
    const file = renderNode(then, this.node, this.path);
    return file?.type === 'file' ? file.read() : null;
  }

  /** Whether the version with these last edits builds on the one with the `earlier` edits. */
  isMadeFrom(lastEdits: readonly Stamp[], earlier: readonly Stamp[]): boolean {
    const lines = lastEdits.map((at) => this.walkBack(this.lastChangeAt(at)));
    const isAncestor = (save: Save | undefined): boolean =>
      save !== undefined &&
      lines.some(
        ({ saves, origin }) =>
          saves.includes(save) || (origin !== null && includes(origin, save.ref)),
      );
    return earlier.every((at) => isAncestor(this.lastChangeAt(at)));
  }

  private readSaves(): void {
    const { replica, node } = this;
    const lastOfLog = new Map<LogId, Save>();
    for (const { op, ref, at } of liveOpsOnNode(replica, node)) {
      const last = lastOfLog.get(ref.log);
      const isSame = last !== undefined && belongToSameChange(replica.history, last.ref, ref);
      const save: Save = isSame ? Object.assign(last, { ref, at }) : { ref, at };
      lastOfLog.set(ref.log, save);
      this.saveByCommit.set(commitKey(ref), save);
      save.repeats ||= isKeepingOp(op) || (isWholeWrite(op) && save.write !== undefined);
      const write =
        op.op === 'field' && isWholeWrite(op) && orNull(() => register.decode(op.arg, ref.log));
      if (write) save.write = write;
    }
    const { document } = replica.view.record(node);
    for (const op of document === null ? [] : replica.fold.documents.ops(node, document)) {
      const save = this.saveByCommit.get(commitKey(op));
      if (save !== undefined) save.heads ??= op.base;
    }
  }

  private saveAt(at: Stamp): Save | undefined {
    const ref = commitOfStamp(this.replica.history, at);
    return ref === null ? undefined : this.saveByCommit.get(commitKey(ref));
  }

  /** The save that first had the version of this write. */
  private firstSaveOf(at: Stamp): Save | undefined {
    const save = this.saveAt(at);
    if (!save?.repeats) return save;
    this.firstStampOf ??= firstStampFinder(this.replica, this.node);
    return this.saveAt(this.firstStampOf(at));
  }

  /** An answer that keeps a version writes it again, and its undo may name that write. */
  private lastChangeAt(at: Stamp): Save | undefined {
    const save = this.saveAt(at);
    const value = save?.write?.value;
    const edited = value === undefined ? undefined : this.editedBy(save!);
    return edited && sameValue(edited.write?.value, value) ? edited : save;
  }

  /** A text has several last edits if it merges those of several people. */
  private ancestorsOf(lastEdits: readonly Stamp[]): Ancestors {
    const tips = new Set(lastEdits.toSorted().map((at) => this.lastChangeAt(at)));
    const all = [...tips].map((tip) => this.walkBack(tip));
    const { saves } = all.at(-1)!;
    const origins = all.flatMap(({ origin }) => origin ?? []);
    return { saves, origin: origins.length < all.length ? null : joinedFrontier(origins) };
  }

  private walkBack(tip: Save | undefined): Ancestors {
    const { history } = this.replica;
    const saves: Save[] = [];
    let rivals: readonly Save[] = [];
    for (let save = tip; save !== undefined; save = this.editedBy(save)) {
      const { ref } = save;
      saves.push(save);
      // Finding the rivals takes a fold. They stay the same for all saves that had seen them.
      if (
        rivals.length === 0 ||
        !rivals.every((each) => each !== save && history.inPast(each.ref, ref))
      )
        rivals = this.rivalsAfter(save);
      if (rivals.length === 0) return { saves, origin: history.frontierOf(ref) };
    }
    return { saves, origin: null };
  }

  private editedBy({ write, heads = [], at }: Save): Save | undefined {
    const named = write?.replaces ?? heads.map((head) => stampOfTextOp(this.replica, head));
    const newest = named.toSorted().at(-1);
    if (newest === undefined) return undefined;
    const edited = write === undefined ? this.saveAt(newest) : this.firstSaveOf(newest);
    return edited !== undefined && edited.at < at ? edited : undefined;
  }

  /** The versions that were in conflict with a save on its author's device. */
  private rivalsAfter(save: Save): readonly Save[] {
    const { history } = this.replica;
    const { view } = this.stateAfter(save);
    const record = view.record(this.node);
    const own = save.write?.value;
    const wholes = fieldState(record.fields, BODY_FIELD_PATH, register)
      .entries.filter(({ value }) => value !== undefined && !sameValue(value, own))
      .map(({ at }) => this.firstSaveOf(at));
    const typedAt =
      view.attribute(this.node, ATTRIBUTE.format) === 'whole'
        ? newestHiddenEditStamp(history, record)
        : record.document && newestEditStamp(history, record.document);
    const text = own === undefined || typedAt === null ? undefined : this.saveAt(typedAt);
    return [...wholes, text].flatMap((rival) => rival ?? []);
  }

  private stateAfter({ ref }: Save): FoldedState {
    return nodeAtFrontier(this.replica, this.node, this.replica.history.frontierOf(ref));
  }

  private bytesAfter(save: Save): Uint8Array | null {
    if (save.write?.value !== undefined) return this.bytesOf(save.write);
    const then = this.stateAfter(save);
    return this.rendered(then, then.view.text(this.node));
  }

  private rendered(state: FoldedState, document: string): Uint8Array {
    const { text } = renderDocumentAtPath(document, this.path, fieldsShown(state, this.node));
    return encodeText(text, textFormOf(state, this.node));
  }
}
