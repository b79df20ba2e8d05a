/**
 * The text of a document with concurrent or void ops. It has the event graph and the merge engines,
 * and checks that each op fits the text that it was typed on. `document.ts` handles linear
 * histories.
 *
 * Diamond Types merges a whole history without void ops. Our walker does what that library can't:
 * it leaves out void ops, and makes checkpoints and continues from them. Both engines only queue an
 * op until they are asked for a text, so the walker can take over at any time.
 */
import { setBounded } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { MERGE_RULES } from '../../core/model/op.js';
import { diffToTextRuns } from '../diff/diff.js';
import { applyRuns } from './buffer.js';
import {
  CHECKPOINT_OPS,
  EARLIER_LIVE,
  EARLIER_VOID,
  earlierOps,
  layOutCheckpoint,
  USUAL_OPS_MAX,
  type CheckpointOp,
  type TextCheckpoint,
} from './checkpoint.js';
import { DiamondEngine, type DiamondTypes } from './diamond.js';
import { BelowFloorError, EventGraph, sameVersion, type Version } from './graph.js';
import { TextLengthTracker, type TextLengthAtVersion } from './lengths.js';
import {
  compareTextOpIds,
  measureTextRuns,
  type TextOpId,
  type TextRun,
  type TextOp,
} from './op.js';
import { toFullTextRuns, type FullTextRuns } from './translate.js';
import type { OpenClash } from './clashes.js';
import { isSettlingVersion, type MergeMark } from './opLookup.js';
import { TextVersions } from './versions.js';
import { EgWalker } from './walker.js';

/** Merges ops that are based on different versions. */
export interface MergeEngine {
  /** The visible text at a version. */
  text(version: Version): string;
  /** Length of the full text in code points. */
  fullLength(version: Version): number;
}

/** A text continues from a checkpoint, or gets its whole history. */
type TextStart =
  | { readonly checkpoint: TextCheckpoint }
  | { readonly diamondTypes?: (() => DiamondTypes) | undefined };

/**
 * The form in which to write `runs`, typed on a merged text, so that they have the same effect on
 * every device.
 */
export interface PreparedTextEdit extends FullTextRuns {
  /** Runs to write first. They change the plain merge of characters to the text that was shown. */
  readonly settling: readonly TextRun[];
  /** The ops that the shown text was merged from. */
  readonly merged: readonly TextOpId[];
}

/**
 * The result of adding an op: ok, or why the op is malformed. A malformed op stays in the graph but
 * changes no text, on every device alike.
 */
export type AddOpResult = { readonly ok: true } | { readonly ok: false; readonly why: string };

export const MALFORMED_OP_REASONS = {
  base: 'its base names an op that is not in its past',
  runs: 'its runs are not well formed',
  range: 'its runs do not fit the text that it was typed on',
} as const;

const TEXTS_MAX = 16;
/**
 * Diamond Types replays all ops for each earlier version, and a history has a merge for every few
 * ops. Beyond this size the walker reads the earlier versions, or the time would be quadratic.
 */
const DIAMOND_PAST_OPS_MAX = 128;
const OK: AddOpResult = { ok: true };
const NO_MARK: MergeMark = { runs: [], rules: MERGE_RULES.characters, ending: undefined };
const NO_CHANGE = { needs: 0, inserted: 0, deleted: 0 };

/** With a checkpoint, each method may throw `BelowFloorError`, and has then changed nothing. */
export class ConcurrentText {
  readonly #graph: EventGraph;
  readonly #lengths: TextLengthTracker;
  readonly #walker: EgWalker;
  #diamond: DiamondEngine | undefined;
  /** False while each op is based on all earlier ones. Reading such a past needs no merge. */
  #hasForked = false;
  /** The number of ops that came from a checkpoint. */
  readonly #restored: number;
  readonly #dead = new Set<number>();
  readonly #malformed = new Map<number, AddOpResult>();
  readonly #times: bigint[] = [];
  /** Runs of ops that may decide a clash. */
  readonly #runs: (readonly TextRun[] | undefined)[] = [];
  /** The marks of ops from programs that merge by units. */
  readonly #byUnits = new Map<number, MergeMark>();
  /** If no op has such a mark, texts merge by characters. */
  #hasUnits = false;
  /** True if positions may count deleted code points, so that checkpoints must keep them all. */
  #needsTombstones = false;
  readonly #versions: TextVersions;
  /** Cache of recently used texts, merged by characters. */
  readonly #texts = new Map<string, string>();

  /** The file name determines the merge units. */
  constructor(name: string, start: TextStart = {}) {
    const checkpoint = 'checkpoint' in start ? start.checkpoint : undefined;
    this.#graph = new EventGraph(checkpoint?.floor);
    this.#lengths = new TextLengthTracker(this.#graph);
    this.#walker = new EgWalker(this.#graph, this.#dead);
    if ('diamondTypes' in start && start.diamondTypes !== undefined) {
      this.#diamond = new DiamondEngine(this.#graph, start.diamondTypes);
    }
    this.#restored = checkpoint?.ops.length ?? 0;
    this.#versions = new TextVersions(
      {
        graph: this.#graph,
        letters: (version) => this.#letters(version),
        know: (version, text) => this.#keep(version.join(), text),
        timeOf: (op) => this.#times[op]!,
        markOf: (op) => this.#byUnits.get(op) ?? NO_MARK,
        runsOf: (op) => (this.hasDead ? null : (this.#runs[op] ?? null)),
      },
      name,
      checkpoint?.ops.map(({ clashes }) => clashes),
      checkpoint?.merges,
    );
    if (checkpoint !== undefined) this.#restore(checkpoint);
  }

  #restore({ ops, floor, items, hasUnits, hasTombstones }: TextCheckpoint): void {
    const sizes = ops.map(() => ({ ...NO_CHANGE }));
    // Live ops may have deleted what void ops inserted, so only the sum of both is a length.
    const sizeOf = (op: number) =>
      sizes[floor.length > 0 && op === EARLIER_VOID ? EARLIER_LIVE : op]!;
    for (const [length, op] of items.spans) sizeOf(op).inserted += length;
    for (const [op, ranges] of items.deleted.entries()) {
      for (const [, length] of ranges) sizeOf(op).deleted += length;
    }
    for (const { name, parents, live, time, mark } of ops) {
      const base = { ...this.#lengths.at(parents), isExact: false };
      const op = this.#graph.add(name, parents);
      if (!live) this.#dead.add(op);
      if (mark !== undefined) this.#byUnits.set(op, mark);
      this.#times.push(time);
      this.#runs.push(undefined);
      this.#lengths.add(base, sizes[op]!, false);
    }
    this.#walker.restore(items);
    this.#hasUnits = hasUnits;
    this.#needsTombstones = hasTombstones;
  }

  checkpoint(): TextCheckpoint {
    const graph = this.#graph;
    if (this.#hasUnits) this.#versions.at(graph.heads);
    const layout = layOutCheckpoint(graph);
    const { floor, kept, isEarlier, numbers } = layout;
    const renumbered = (version: Version): Version =>
      [...new Set(version.map((op) => numbers[op]!))].sort((a, b) => a - b);
    const ops = kept.map((op): CheckpointOp => ({
      name: graph.name(op),
      parents: isEarlier[op] === 1 ? [EARLIER_VOID] : renumbered(graph.parents(op)),
      live: !this.#dead.has(op),
      time: this.#times[op]!,
      mark: isEarlier[op] === 1 ? withoutRuns(this.#byUnits.get(op)) : this.#byUnits.get(op),
      clashes: this.#versions.clashesOf(op),
    }));
    const keptOps = new Set(kept);
    const merges = this.#versions
      .knownMerges()
      .filter(({ version }) => version.every((op) => keptOps.has(op)))
      .map((merge) => ({ ...merge, version: renumbered(merge.version) }));
    return {
      ops: floor.length === 0 ? ops : [...earlierOps(this.hasDead), ...ops],
      floor: renumbered(floor),
      items: this.#walker.state(layout, this.#needsTombstones),
      merges,
      hasUnits: this.#hasUnits,
      hasTombstones: this.#needsTombstones,
    };
  }

  /** See `TextDocument.isCheckpointDue`. */
  isCheckpointDue(newOps: number): boolean {
    const { size } = this.#graph;
    const replayed = Math.max(newOps, size - this.#restored);
    // Without a checkpoint, each later process would compute the same merges again.
    if (this.#restored <= USUAL_OPS_MAX)
      return replayed >= CHECKPOINT_OPS || this.#versions.hasNewMerges;
    // While a branch stays unmerged, each checkpoint has all ops since the fork. So they get rarer,
    // until one can drop the branch.
    if (replayed >= Math.max(CHECKPOINT_OPS, this.#restored / 4)) return true;
    return layOutCheckpoint(this.#graph).kept.length < this.#restored / 2;
  }

  /** Checks for an op that Diamond Types can't merge: its positions count hidden text too. */
  static needsWalker(op: TextOp): boolean {
    return !op.live || op.tombstones === true;
  }

  get hasDead(): boolean {
    return this.#dead.size > 0;
  }

  /** Sorted, so that the order is the same on every device. */
  heads(): TextOpId[] {
    return this.#graph.heads.map((op) => this.#graph.name(op)).sort(compareTextOpIds);
  }

  /** Adding a known op again changes nothing. */
  add(change: TextOp): AddOpResult {
    const known = this.#graph.find(change);
    if (known !== undefined) return this.#malformed.get(known) ?? OK;

    const found = change.base.map((head) => this.#graph.find(head));
    const parents = this.#graph.version(found.filter((op) => op !== undefined));
    this.#requireHistoryFor(change, parents, found.includes(undefined));
    const { base, own, why } = this.#check(change, parents, found.includes(undefined));
    const op = this.#graph.add(change, parents);
    if (!change.live) this.#dead.add(op);
    const { runs, rules = MERGE_RULES.characters, ending, isLog, tombstones, isSettling } = change;
    const { byLines, resolves, isUnion, isRestore, undoes } = change;
    const mark = { runs, rules, ending, isLog, byLines, resolves, tombstones };
    if (rules >= MERGE_RULES.fewest) this.#byUnits.set(op, { ...mark, isUnion, isRestore, undoes });
    else if (rules >= MERGE_RULES.units) this.#byUnits.set(op, mark);
    else if (isSettling === true) this.#byUnits.set(op, { ...NO_MARK, isSettling });
    this.#hasUnits ||= rules >= MERGE_RULES.units;
    this.#needsTombstones ||= ConcurrentText.needsWalker(change);
    this.#times.push(change.time ?? 0n);
    this.#runs.push(why === undefined ? change.runs : []);
    this.#lengths.add(base, own, change.tombstones === true);
    this.#append(why === undefined ? change : { ...change, runs: [] });
    if (why === undefined) return OK;
    this.#malformed.set(op, { ok: false, why });
    return { ok: false, why };
  }

  #append(change: TextOp): void {
    if (ConcurrentText.needsWalker(change)) this.free();
    this.#hasForked ||= this.#graph.heads.length > 1;
    this.#diamond?.append(change);
    this.#walker.append(change);
  }

  #engineFor(version: Version): MergeEngine {
    if (this.#diamond === undefined || !this.#hasForked) return this.#walker;
    const { size, heads } = this.#graph;
    return size <= DIAMOND_PAST_OPS_MAX || sameVersion(version, heads)
      ? this.#diamond
      : this.#walker;
  }

  /** Releases the memory of Diamond Types. The walker merges from then on. */
  free(): void {
    this.#diamond?.free();
    this.#diamond = undefined;
  }

  /** Checks for an undo that may open conflicts again, which only the history has. */
  static needsPast(op: TextOp): boolean {
    return (op.undoes?.length ?? 0) > 0;
  }

  #requireHistoryFor(change: TextOp, parents: Version, isBaseUnknown: boolean): void {
    if (this.#restored === 0) return;
    if (ConcurrentText.needsPast(change)) throw new BelowFloorError();
    const { live, tombstones } = change;
    const lacksTombstones = tombstones === true && !this.#needsTombstones;
    // The first void op also changes how earlier edits decide clashes: see `runsOf`.
    if (isBaseUnknown || lacksTombstones || (!live && !this.hasDead)) throw new BelowFloorError();
    this.#graph.requireFloor(parents);
  }

  text(): string {
    return this.#shown(this.#graph.heads);
  }

  fullText(): string {
    return this.#walker.fullText(this.#graph.heads);
  }

  /** Throws `not_found` for a head that isn't in this document. */
  textAt(heads: readonly TextOpId[], rules?: number): string {
    const version = this.#versionAt(heads);
    if (rules === undefined || version.length < 2) return this.#shown(version);
    return this.#versions.textByRules(version, rules);
  }

  /**
   * Open conflicts: places that several authors changed concurrently and that nobody has decided
   * on.
   */
  clashes(): readonly OpenClash[] {
    return this.#hasUnits ? this.#versions.at(this.#graph.heads).clashes : [];
  }

  /** The conflicts that were open at earlier heads. */
  clashesAt(heads: readonly TextOpId[]): readonly OpenClash[] {
    const version = this.#versionAt(heads);
    this.#graph.requireFloor(version);
    return this.#hasUnits ? this.#versions.at(version).clashes : [];
  }

  /** True if the text differs from a plain merge of characters, or the next op needs its clashes. */
  get isByUnits(): boolean {
    if (!this.#hasUnits) return false;
    const { heads } = this.#graph;
    return (
      heads.length > 1 ||
      isSettlingVersion((op) => this.#byUnits.get(op), heads) ||
      this.clashes().length > 0
    );
  }

  /** Caches a known text, which saves replaying its ops. */
  cacheText(heads: readonly TextOpId[], text: string): void {
    const ops = heads.map((head) => this.#graph.find(head));
    if (ops.every((op) => op !== undefined)) this.#keep(this.#graph.version(ops).join(), text);
  }

  #shown(version: Version): string {
    const isMerge = this.#hasUnits && version.length > 1;
    return isMerge ? this.#versions.at(version).text : this.#letters(version);
  }

  #letters(version: Version): string {
    const key = version.join();
    const known = this.#texts.get(key);
    if (known !== undefined) return known;
    if (version.length === 0) return '';
    this.#graph.requireFloor(version);
    const text = this.#fromParent(version) ?? this.#engineFor(version).text(version);
    this.#keep(key, text);
    return text;
  }

  /** An engine would go through the whole text. Null unless the text of the op's one parent is cached. */
  #fromParent(version: Version): string | null {
    if (version.length !== 1 || this.#needsTombstones || this.hasDead) return null;
    const runs = this.#runs[version[0]!];
    const parents = this.#graph.parents(version[0]!);
    const before = parents.length === 1 ? this.#texts.get(parents.join()) : undefined;
    return runs === undefined || before === undefined ? null : applyRuns(before, runs);
  }

  #keep(key: string, text: string): void {
    setBounded(this.#texts, key, text, TEXTS_MAX);
  }

  /**
   * Converts runs that were typed on the text shown at some heads. Stored ops count their positions in
   * the merge by characters, so the `settling` runs must come first (see `textOps`).
   */
  edited(heads: readonly TextOpId[], runs: readonly TextRun[], rules?: number): PreparedTextEdit {
    const version = this.#versionAt(heads);
    for (const head of version) this.#graph.requireFloor([head]);
    const settling = diffToTextRuns(this.#letters(version), this.textAt(heads, rules));
    if (!this.hasDead) {
      const merged = settling.length === 0 ? [] : this.#concurrentIn(version);
      return { settling, merged, runs, tombstones: false };
    }
    const full = toFullTextRuns([...this.#walker.stretches(version)], [...settling, ...runs]);
    return { settling: [], merged: [], ...full };
  }

  /** Ops that are in the past of one head of a version but not of all. */
  #concurrentIn(version: Version): readonly TextOpId[] {
    const ops = new Set<number>();
    for (const [at, head] of version.entries()) {
      if (at === 0) continue;
      const { onlyA, onlyB } = this.#graph.diff(version.slice(0, at), [head]);
      for (const op of [...onlyA, ...onlyB]) ops.add(op);
    }
    return [...ops].map((op) => this.#graph.name(op));
  }

  /** Returns an op's base and its changes, or the reason why it has no effect. */
  #check(change: TextOp, parents: Version, isBaseUnknown: boolean) {
    const base = this.#lengths.at(parents);
    const extent = measureTextRuns(change.runs, change.tombstones);
    if (isBaseUnknown) return { base, own: NO_CHANGE, why: MALFORMED_OP_REASONS.base };
    if (extent === undefined) return { base, own: NO_CHANGE, why: MALFORMED_OP_REASONS.runs };
    if (fits(change, extent.needs, base)) return { base, own: extent };
    const isMeasured = base.isExact || change.tombstones === true;
    const visible = isMeasured ? base.visible : this.#engineFor(parents).fullLength(parents);
    const measured = { ...base, visible, isExact: base.isExact || !isMeasured };
    if (fits(change, extent.needs, measured)) return { base: measured, own: extent };
    return { base: measured, own: NO_CHANGE, why: MALFORMED_OP_REASONS.range };
  }

  #versionAt(heads: readonly TextOpId[]): Version {
    const ops = heads.map((head) => {
      const op = this.#graph.find(head);
      if (op !== undefined) return op;
      if (this.#restored > 0) throw new BelowFloorError();
      throw new WnError(
        'not_found',
        `no text op ${head.index} of commit ${head.seq} of log ${head.log} is known in this document`,
      );
    });
    return this.#graph.version(ops);
  }
}

function withoutRuns(mark: MergeMark | undefined): MergeMark | undefined {
  return mark && { ...mark, runs: [] };
}

function fits(change: TextOp, needs: number, base: TextLengthAtVersion): boolean {
  return needs <= (change.tombstones === true ? base.inserted : base.visible);
}
