/**
 * The text after each op of one document, for a walk through its history. Most ops were typed on the
 * text after one other op. A `TextChain` replays such a series once, and then steps through it in
 * either direction. Only the start of a chain may need a merge.
 */
import type { LogId } from '../../core/model/ids.js';
import { TextChain } from '../../crdt/text/chain.js';
import type { TextRun } from '../../crdt/text/op.js';

/** Each merge begins a chain, and each chain holds a text. */
const CHAINS_MAX = 4;

/** A text op, by its position among those of its log. */
export interface TextOpPlace {
  readonly log: LogId;
  readonly position: number;
}

/** An op that was typed on the text after `parent`, or on an empty text. */
export interface LinearEdit {
  readonly runs: readonly TextRun[];
  readonly parent: TextOpPlace | null;
}

export interface ChainSource {
  /** Null if the text after this op needs a merge. */
  linearEdit(op: TextOpPlace): LinearEdit | null;
  mergedText(op: TextOpPlace): string;
  /** The ops whose text the index has. */
  checkpoints(): readonly { readonly op: TextOpPlace; readonly text: () => string }[];
}

/** The text after an op is that of a chain after `count` edits. */
interface ChainPlace {
  readonly chain: TextChain;
  readonly count: number;
}

const keyOf = ({ log, position }: TextOpPlace): string => `${position}/${log}`;

export class TextChains {
  /** With the keys of their ops. Oldest first. */
  private readonly chains = new Map<TextChain, readonly string[]>();
  private readonly places = new Map<string, ChainPlace>();
  /** A diff asks for the older text of the diff before it. */
  private last: { readonly place: ChainPlace; readonly text: string } | undefined;

  constructor(private readonly source: ChainSource) {}

  /** An estimate of the memory. */
  get bytes(): number {
    let bytes = 0;
    for (const chain of this.chains.keys()) bytes += chain.bytes;
    return bytes;
  }

  textAfter(op: TextOpPlace): string {
    const known = this.places.get(keyOf(op));
    // While two people type at once, each op is a merge, and a chain would only cost.
    if (known === undefined && this.source.linearEdit(op) === null)
      return this.source.mergedText(op);
    const place = known ?? this.chainUpTo(op);
    if (this.last?.place !== place) this.last = { place, text: place.chain.textAfter(place.count) };
    return this.last.text;
  }

  /** Follows the bases back to the first text that is known, or that needs a merge. */
  private chainUpTo(newest: TextOpPlace): ChainPlace {
    const { source } = this;
    const checkpoints = new Map(source.checkpoints().map(({ op, text }) => [keyOf(op), text]));
    const keys: string[] = [];
    const edits: (readonly TextRun[])[] = [];
    let start = '';
    for (let op: TextOpPlace | null = newest; op !== null;) {
      const key = keyOf(op);
      const known = this.places.get(key);
      if (known !== undefined) {
        start = known.chain.textAfter(known.count);
        break;
      }
      keys.push(key);
      const checkpoint = checkpoints.get(key);
      const edit: LinearEdit | null = checkpoint ? null : source.linearEdit(op);
      if (edit === null) {
        start = checkpoint?.() ?? source.mergedText(op);
        break;
      }
      edits.push(edit.runs);
      op = edit.parent;
    }
    const chain = new TextChain(start, edits.reverse());
    this.makeRoom();
    this.chains.set(chain, keys);
    for (const [back, key] of keys.entries())
      this.places.set(key, { chain, count: edits.length - back });
    return this.places.get(keyOf(newest))!;
  }

  private makeRoom(): void {
    for (const [oldest, keys] of this.chains) {
      if (this.chains.size < CHAINS_MAX) return;
      this.chains.delete(oldest);
      for (const key of keys) this.places.delete(key);
    }
  }
}
