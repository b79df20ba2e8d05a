/**
 * One text document. While each op is based on all earlier ones, the document only keeps a text
 * buffer. The first concurrent or void op makes it merge, from the newest checkpoint that reaches
 * back far enough. The text depends only on the set of ops and their verdicts, not on the order of
 * arrival or on checkpoints.
 *
 * Open the document again after a verdict has changed.
 */
import { assert } from '../../core/errors.js';
import { TextBuffer } from './buffer.js';
import {
  CHECKPOINT_OPS,
  linearCheckpoint,
  textOfLinearCheckpoint,
  type TextCheckpoint,
} from './checkpoint.js';
import type { DiamondTypes } from './diamond.js';
import { BelowFloorError } from './graph.js';
import {
  MALFORMED_OP_REASONS,
  ConcurrentText,
  type AddOpResult,
  type PreparedTextEdit,
} from './merged.js';
import { measureTextRuns, sameHeads, type TextOpId, type TextRun, type TextOp } from './op.js';
import type { OpenClash } from './clashes.js';

/** The text at some heads. Only for a document without void ops. */
export interface TextSnapshot {
  readonly text: string;
  readonly heads: readonly TextOpId[];
}

/** Reads a checkpoint, and all ops that it doesn't include, in causal order. */
export type CheckpointReader = () => MergeStart & { readonly checkpoint: TextCheckpoint };

/** Without a checkpoint, `laterOps` is the whole history. */
interface MergeStart {
  readonly checkpoint?: TextCheckpoint;
  readonly laterOps: Iterable<TextOp>;
}

/** Merging fewer runs takes less time than replaying them for a shortcut. */
const SHORTCUT_RUNS_MIN = 4_096;
/** The first shortcut leaves this many linear ops to the merge, and each further one that many times more. */
const SHORTCUT_AGE_FACTOR = 3;

export interface TextDocumentOptions {
  /** Allows opening without reading the history. Requires `history`. */
  readonly snapshot?: TextSnapshot;
  /**
   * Returns all ops of the document in causal order, including void ones. Called again when needed,
   * and may include the op that is being added. Without this option the document keeps its ops in
   * memory.
   */
  readonly history?: () => Iterable<TextOp>;
  /** Returns the stored checkpoints, newest first. Requires `history`. */
  readonly checkpoints?: () => readonly CheckpointReader[];
  /**
   * Loads the package `diamond-types-node` for the first merge from the whole history. Without this
   * option our own walker merges, with the same result.
   */
  readonly diamondTypes?: (() => DiamondTypes) | undefined;
  /** The file name, which determines the merge units. */
  readonly name?: string;
}

export class TextDocument {
  readonly #options: TextDocumentOptions;
  readonly #kept: TextOp[] = [];
  #heads: readonly TextOpId[];
  /** The text while the history is linear: a string, or a buffer after an edit. */
  #text: string | undefined;
  #buffer: TextBuffer | undefined;
  #isLinear = true;
  /** Loaded when it is needed. */
  #merged: ConcurrentText | undefined;
  /** For versions below the floor of `#merged`. Apart, so that the present needs no replay. */
  #past: ConcurrentText | undefined;

  private constructor(options: TextDocumentOptions) {
    const { snapshot, history } = options;
    assert(
      snapshot === undefined || history !== undefined,
      'a document that opens from a snapshot needs the option history',
    );
    this.#options = options;
    this.#heads = snapshot?.heads ?? [];
    this.#text = snapshot?.text ?? '';
  }

  static open(options: TextDocumentOptions = {}): TextDocument {
    const document = new TextDocument(options);
    if (options.snapshot !== undefined) return document;
    document.#isLinear = (options.checkpoints?.() ?? []).length === 0;
    for (const op of document.#isLinear ? (options.history?.() ?? []) : []) {
      document.#isLinear = document.#isNext(op);
      if (!document.#isLinear) break;
      document.#append(op);
    }
    return document;
  }

  /**
   * Adds an op whose base was added before. A malformed op becomes a head but doesn't change the
   * text.
   */
  add(op: TextOp): AddOpResult {
    this.#past?.free();
    this.#past = undefined;
    // The first void op changes how earlier edits decide clashes, so those are computed again.
    if (!op.live && this.#merged?.hasDead === false) this.#unload();
    const result = this.#isNext(op) ? this.#append(op) : this.#merging((text) => text.add(op));
    if (this.#options.history === undefined) this.#kept.push(op);
    return result;
  }

  /** The ops that no other op is based on. */
  heads(): readonly TextOpId[] {
    return this.#isLinear ? this.#heads : this.#merging((text) => text.heads());
  }

  /** True while the history is linear, and nobody has read an earlier version. */
  get isLinear(): boolean {
    return this.#isLinear;
  }

  /** The text to show, merged from all live ops. */
  text(): string {
    if (this.#isLinear) return (this.#text ??= this.#buffer?.toString() ?? '');
    const replayed = this.#merged === undefined ? this.#replayedFromCheckpoint() : null;
    return replayed ?? this.#merging((text) => text.text());
  }

  /** A view of the past reads each text once. Null if the ops from the newest checkpoint on need a merge. */
  #replayedFromCheckpoint(): string | null {
    const { checkpoint, laterOps = [] } = this.#options.checkpoints?.()[0]?.() ?? {};
    const text = checkpoint === undefined ? null : textOfLinearCheckpoint(checkpoint);
    if (text === null) return null;
    const snapshot = { text, heads: [checkpoint!.ops.at(-1)!.name] };
    const linear = new TextDocument({ ...this.#options, snapshot });
    for (const op of laterOps) {
      if (!linear.#isNext(op)) return null;
      linear.#append(op);
    }
    return linear.text();
  }

  /** The text that positions of ops refer to. It includes void ops. */
  fullText(): string {
    return this.#isLinear ? this.text() : this.#merging((text) => text.fullText());
  }

  /**
   * The text at earlier heads, optionally as a program with older `rules` merges them. Throws
   * `not_found` for a head that isn't in this document.
   */
  textAt(heads: readonly TextOpId[], rules?: number): string {
    if (this.#isLinear && sameHeads(heads, this.#heads)) return this.text();
    return this.#readEarlier((text) => text.textAt(heads, rules));
  }

  /** The conflicts that were open at earlier heads. */
  clashesAt(heads: readonly TextOpId[]): readonly OpenClash[] {
    // A document that was opened from a snapshot may have had conflicts before it.
    if (this.#isLinear && sameHeads(heads, this.#heads)) return [];
    return this.#readEarlier((text) => text.clashesAt(heads));
  }

  #readEarlier<T>(read: (text: ConcurrentText) => T): T {
    const present = this.#merging((text) => text);
    try {
      return read(present);
    } catch (error) {
      if (!(error instanceof BelowFloorError)) throw error;
    }
    this.#merged = this.#past;
    try {
      return this.#merging(read);
    } finally {
      [this.#past, this.#merged] = [this.#merged, present];
    }
  }

  /**
   * Converts `runs`, typed on `textAt(heads, rules)`, to the form that ops carry. If the document has void
   * ops, throws `invalid` for a run that doesn't fit and `not_found` for an unknown head.
   */
  edited(heads: readonly TextOpId[], runs: readonly TextRun[], rules?: number): PreparedTextEdit {
    if (this.#isLinear && (heads.length < 2 || sameHeads(heads, this.#heads))) {
      return { settling: [], merged: [], runs, tombstones: false };
    }
    return this.#merging((text) => text.edited(heads, runs, rules));
  }

  /**
   * Open conflicts: places that several authors changed concurrently and that nobody has decided
   * on.
   */
  clashes(): readonly OpenClash[] {
    return this.#isLinear ? [] : this.#merging((text) => text.clashes());
  }

  /** True if the text differs from a plain merge of characters. */
  get isByUnits(): boolean {
    return !this.#isLinear && this.#merging((text) => text.isByUnits);
  }

  /**
   * Checks whether a checkpoint would save more work than it takes. `newOps` is the number of ops
   * since the last checkpoint.
   */
  isCheckpointDue(newOps: number): boolean {
    return this.#merged?.isCheckpointDue(newOps) ?? newOps >= CHECKPOINT_OPS;
  }

  /**
   * Makes a checkpoint of all ops so far, and frees the memory of the earlier ones. Requires the
   * option `history`.
   */
  checkpoint(): TextCheckpoint {
    const [head, ...others] = this.#heads;
    if (this.#isLinear && head !== undefined && others.length === 0) {
      return linearCheckpoint(this.text(), head);
    }
    const checkpoint = this.#merging((text) => text.checkpoint());
    this.#unload();
    this.#merged = new ConcurrentText(this.#options.name ?? '', { checkpoint });
    return checkpoint;
  }

  /** The data to open the document with next time. Undefined if that needs the history. */
  snapshot(): TextSnapshot | undefined {
    if (this.isByUnits || this.#merged?.hasDead === true) return undefined;
    return { text: this.text(), heads: this.heads() };
  }

  /** Releases the memory of Diamond Types, which the garbage collector doesn't see. */
  free(): void {
    this.#past?.free();
    this.#merged?.free();
  }

  #unload(): void {
    this.#merged?.free();
    this.#merged = undefined;
  }

  #isNext(op: TextOp): boolean {
    return this.#isLinear && follows(op, this.#heads);
  }

  #append(op: TextOp): AddOpResult {
    this.#heads = [{ log: op.log, seq: op.seq, index: op.index }];
    const extent = measureTextRuns(op.runs);
    if (extent === undefined) return { ok: false, why: MALFORMED_OP_REASONS.runs };
    if (op.runs.length === 0) return { ok: true };
    // Most documents never get a second op, so the first text isn't converted to code points.
    const [[position, inserted]] = op.runs as [TextRun];
    const isFirstText = this.#buffer === undefined && this.#text === '' && op.runs.length === 1;
    if (isFirstText && position === 0 && typeof inserted === 'string') {
      this.#text = inserted;
      return { ok: true };
    }
    this.#buffer ??= new TextBuffer(this.#text);
    if (extent.needs > this.#buffer.length) return { ok: false, why: MALFORMED_OP_REASONS.range };
    for (const run of op.runs) this.#buffer.apply(run);
    this.#text = undefined;
    return { ok: true };
  }

  /** Runs `work` on the merged text. Tries older checkpoints until one reaches back far enough. */
  #merging<T>(work: (text: ConcurrentText) => T): T {
    let untried: Iterator<MergeStart, undefined> | undefined;
    for (;;) {
      try {
        if (this.#merged === undefined) {
          untried ??= this.#starts();
          this.#merged = this.#load(untried.next().value);
        }
        return work(this.#merged);
      } catch (error) {
        if (!(error instanceof BelowFloorError)) throw error;
        this.#unload();
      }
    }
  }

  /** Newest first. */
  *#starts(): Generator<MergeStart, undefined> {
    const { checkpoints, history } = this.#options;
    if (checkpoints === undefined) return;
    for (const read of [...checkpoints(), (): MergeStart => ({ laterOps: history!() })]) {
      const start: MergeStart = read();
      const laterOps = [...start.laterOps];
      yield* this.#shortcuts(start.checkpoint, laterOps);
      yield { ...start, laterOps };
    }
  }

  /**
   * Checkpoints that aren't stored, within the linear ops at the start of `ops`. Newest first. A large
   * text has few stored checkpoints, and replaying its ops is many times faster than merging them.
   */
  *#shortcuts(from: TextCheckpoint | undefined, ops: readonly TextOp[]): Iterable<MergeStart> {
    const snapshot = from === undefined ? { text: '', heads: [] } : linearSnapshot(from);
    if (snapshot === null) return;
    const fork = ops.findIndex(
      (op, at) => !follows(op, at === 0 ? snapshot.heads : [ops[at - 1]!]),
    );
    const linearOps = fork < 0 ? ops.length : fork;
    for (let age = SHORTCUT_AGE_FACTOR; age < linearOps; age *= SHORTCUT_AGE_FACTOR) {
      const skipped = ops.slice(0, linearOps - age);
      if (skipped.reduce((sum, { runs }) => sum + runs.length, 0) < SHORTCUT_RUNS_MIN) return;
      const linear = new TextDocument({ ...this.#options, snapshot });
      for (const op of skipped) linear.#append(op);
      yield { checkpoint: linear.checkpoint(), laterOps: ops.slice(skipped.length) };
    }
  }

  /** Without a checkpoint, loads the whole history. */
  #load(start: MergeStart | undefined): ConcurrentText {
    const { history, diamondTypes, name = '' } = this.#options;
    const checkpoint = start?.checkpoint;
    const merged = new ConcurrentText(name, checkpoint ? { checkpoint } : { diamondTypes });
    for (const op of start?.laterOps ?? history?.() ?? this.#kept) merged.add(op);
    if (this.#isLinear && !merged.hasDead) merged.cacheText(this.#heads, this.text());
    this.#isLinear = false;
    this.#text = undefined;
    this.#buffer = undefined;
    return merged;
  }
}

/** Whether an op needs no merge in a text with these heads. */
function follows(op: TextOp, heads: readonly TextOpId[]): boolean {
  const isPlain = !ConcurrentText.needsWalker(op) && !ConcurrentText.needsPast(op);
  return isPlain && sameHeads(op.base, heads);
}

/** Null unless a `linearCheckpoint` would hold all that this checkpoint holds. */
function linearSnapshot(checkpoint: TextCheckpoint): TextSnapshot | null {
  const { ops, hasUnits, hasTombstones } = checkpoint;
  const isPlain = !hasUnits && !hasTombstones && ops.every(({ clashes }) => clashes.length === 0);
  const text = isPlain ? textOfLinearCheckpoint(checkpoint) : null;
  return text === null ? null : { text, heads: [ops.at(-1)!.name] };
}
