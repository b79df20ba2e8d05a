/**
 * Computes a text's length at a past version without replaying its operations. Where branches meet,
 * code points that both had deleted are subtracted twice. So the length is only a lower bound until
 * it is measured. Lengths refer to the full text, which includes void ops.
 */
import type { EventGraph, Version } from './graph.js';
import type { TextRunSizes } from './op.js';

export interface TextLengthAtVersion {
  /** Minimum number of visible code points. The exact number if `isExact`. */
  readonly visible: number;
  readonly isExact: boolean;
  /** Exact number of code points ever inserted. */
  readonly inserted: number;
}

const EMPTY: TextLengthAtVersion = { visible: 0, isExact: true, inserted: 0 };

export class TextLengthTracker {
  /** The extent after each op. */
  private readonly visible: number[] = [];
  private readonly isExact: boolean[] = [];
  private readonly inserted: number[] = [];
  /** The changes made by each op itself. */
  private readonly ownInserted: number[] = [];
  private readonly ownDeleted: number[] = [];

  constructor(private readonly graph: EventGraph) {}

  at(version: Version): TextLengthAtVersion {
    const [first, ...rest] = version;
    if (first === undefined) return EMPTY;
    let visible = this.visible[first]!;
    let inserted = this.inserted[first]!;
    if (rest.length === 0) return { visible, isExact: this.isExact[first]!, inserted };
    for (const op of this.graph.diff([first], rest).onlyB) {
      visible += this.ownInserted[op]! - this.ownDeleted[op]!;
      inserted += this.ownInserted[op]!;
    }
    return { visible: Math.max(0, visible), isExact: false, inserted };
  }

  /**
   * Adds the next op, which was typed on a text of extent `base`. With tombstones, a code point can
   * be deleted twice.
   */
  add(base: TextLengthAtVersion, own: TextRunSizes, tombstones: boolean): void {
    this.ownInserted.push(own.inserted);
    this.ownDeleted.push(own.deleted);
    this.isExact.push(base.isExact && !(tombstones && own.deleted > 0));
    this.visible.push(Math.max(0, base.visible + own.inserted - own.deleted));
    this.inserted.push(base.inserted + own.inserted);
  }
}
