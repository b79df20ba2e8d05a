/**
 * One text document. While each op is based on all earlier ones, the document only keeps a text
 * buffer. The first concurrent or void op makes it load its history and merge. The text depends
 * only on the set of ops and their verdicts, not on the order of arrival.
 *
 * Open the document again after a verdict has changed.
 */
import { assert } from '../../core/errors.js';
import { TextBuffer } from './buffer.js';
import type { DiamondTypes } from './diamond.js';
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

export interface TextDocumentOptions {
  /** Allows opening without reading the history. Requires `history`. */
  readonly snapshot?: TextSnapshot;
  /**
   * Returns all ops of the document in causal order, including void ones. Called again when needed,
   * and may include the op that is being added. Without this option the document keeps its ops in
   * memory.
   */
  readonly history?: () => Iterable<TextOp>;
  /**
   * Loads the package `diamond-types-node` at the first concurrent op. Without this option our own
   * walker merges, with the same result but more slowly.
   */
  readonly diamondTypes?: () => DiamondTypes;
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
  #merged: ConcurrentText | undefined;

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
    if (options.snapshot === undefined) {
      for (const op of options.history?.() ?? []) document.add(op);
    }
    return document;
  }

  /**
   * Adds an op whose base was added before. A malformed op becomes a head but doesn't change the
   * text.
   */
  add(op: TextOp): AddOpResult {
    const isNext =
      this.#merged === undefined &&
      !ConcurrentText.needsWalker(op) &&
      sameHeads(op.base, this.#heads);
    if (isNext) {
      if (this.#options.history === undefined) this.#kept.push(op);
      return this.#append(op);
    }
    const isWrongEngine = this.#merged?.usesWalker === false && ConcurrentText.needsWalker(op);
    if (this.#merged === undefined || isWrongEngine) this.#merge(ConcurrentText.needsWalker(op));
    if (this.#options.history === undefined) this.#kept.push(op);
    return this.#merged!.add(op);
  }

  /** The ops that no other op is based on. */
  heads(): readonly TextOpId[] {
    return this.#merged?.heads() ?? this.#heads;
  }

  /** True while the history is linear and no merge engine is loaded. */
  get isLinear(): boolean {
    return this.#merged === undefined;
  }

  /** The text to show, merged from all live ops. */
  text(): string {
    if (this.#merged !== undefined) return this.#merged.text();
    this.#text ??= this.#buffer?.toString() ?? '';
    return this.#text;
  }

  /** The text that positions of ops refer to. It includes void ops. */
  fullText(): string {
    return this.#merged?.fullText() ?? this.text();
  }

  /** The text at earlier heads. Throws `not_found` for a head that isn't in this document. */
  textAt(heads: readonly TextOpId[]): string {
    if (sameHeads(heads, this.heads())) return this.text();
    // Reading the past of a linear document doesn't need Diamond Types.
    if (this.#merged === undefined) this.#merge(true);
    return this.#merged!.textAt(heads);
  }

  /**
   * Converts `runs`, typed on `textAt(heads)`, to the form that ops carry. If the document has void
   * ops, throws `invalid` for a run that doesn't fit and `not_found` for an unknown head.
   */
  edited(heads: readonly TextOpId[], runs: readonly TextRun[]): PreparedTextEdit {
    if (this.#merged !== undefined) return this.#merged.edited(heads, runs);
    return { settling: [], merged: [], runs, tombstones: false };
  }

  /**
   * Open conflicts: places that several authors changed concurrently and that nobody has decided
   * on.
   */
  clashes(): readonly OpenClash[] {
    return this.#merged?.clashes() ?? [];
  }

  /** True if the text differs from a plain merge of characters. */
  get isByUnits(): boolean {
    return this.#merged?.isByUnits === true;
  }

  /** The data to open the document with next time. Undefined if that needs the history. */
  snapshot(): TextSnapshot | undefined {
    if (this.#merged?.hasDead === true || this.isByUnits) return undefined;
    return { text: this.text(), heads: this.heads() };
  }

  /**
   * Releases the engine's memory, which the garbage collector doesn't see. Don't use the document
   * afterwards.
   */
  free(): void {
    this.#merged?.free();
    this.#merged = undefined;
  }

  #append(op: TextOp): AddOpResult {
    this.#heads = [{ log: op.log, seq: op.seq, index: op.index }];
    const extent = measureTextRuns(op.runs);
    if (extent === undefined) return { ok: false, why: MALFORMED_OP_REASONS.runs };
    if (op.runs.length === 0) return { ok: true };
    this.#buffer ??= new TextBuffer(this.#text);
    if (extent.needs > this.#buffer.length) return { ok: false, why: MALFORMED_OP_REASONS.range };
    for (const run of op.runs) this.#buffer.apply(run);
    this.#text = undefined;
    return { ok: true };
  }

  #merge(mustWalk: boolean): void {
    const { history, diamondTypes } = this.#options;
    const ops = () => history?.() ?? this.#kept;
    const before = this.#merged === undefined ? this.text() : null;
    this.free();
    this.#merged = new ConcurrentText(
      mustWalk || some(ops(), (op) => ConcurrentText.needsWalker(op))
        ? undefined
        : diamondTypes?.(),
      this.#options.name ?? '',
    );
    for (const op of ops()) this.#merged.add(op);
    if (before !== null && !this.#merged.hasDead) this.#merged.cacheText(this.#heads, before);
    this.#text = undefined;
    this.#buffer = undefined;
  }
}

function some(ops: Iterable<TextOp>, test: (op: TextOp) => boolean): boolean {
  for (const op of ops) if (test(op)) return true;
  return false;
}
