/** A document that stores checkpoints as the index does, and counts the ops that it reads again. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { diffToTextRuns } from '../../../src/crdt/diff/diff.js';
import { createRequire } from 'node:module';
import { decodeCheckpoint, encodeCheckpoint } from '../../../src/crdt/text/checkpointJson.js';
import type { DiamondTypes } from '../../../src/crdt/text/diamond.js';
import { TextDocument, type TextSnapshot } from '../../../src/crdt/text/document.js';
import type { AddOpResult } from '../../../src/crdt/text/merged.js';
import type { TextOp, TextOpId } from '../../../src/crdt/text/op.js';

const require = createRequire(import.meta.url);
const diamondTypes = () => require('diamond-types-node') as DiamondTypes;

export class StoredDocument {
  readonly ops: TextOp[] = [];
  readonly checkpoints: { readonly size: number; readonly json: string }[] = [];
  document: TextDocument;
  opsRead = 0;

  constructor(
    private readonly name: string,
    private readonly everyOps: number,
  ) {
    this.document = this.open(undefined);
  }

  add(op: TextOp): AddOpResult {
    const result = this.document.add(op);
    const size = this.ops.push(op);
    if (size % this.everyOps === 0) {
      this.checkpoints.unshift({ size, json: encodeCheckpoint(this.document.checkpoint()) });
    }
    return result;
  }

  /** As a new process does. */
  reopen(): void {
    const snapshot = this.document.snapshot();
    this.document.free();
    this.document = this.open(snapshot);
  }

  private open(snapshot: TextSnapshot | undefined): TextDocument {
    const after = (size: number): readonly TextOp[] => {
      this.opsRead += this.ops.length - size;
      return this.ops.slice(size);
    };
    // The newest, the second, the fourth, and so on.
    const thinned = () => this.checkpoints.filter((_, at) => (at & (at + 1)) === 0);
    return TextDocument.open({
      name: this.name,
      diamondTypes,
      history: () => after(0),
      checkpoints: () =>
        thinned().map(({ size, json }) => () => ({
          checkpoint: decodeCheckpoint(json),
          laterOps: after(size),
        })),
      ...(snapshot && { snapshot }),
    });
  }
}

export const NAME = 'notes.txt';

/** A document in which somebody saves, and that takes the ops of others. */
export class Device extends StoredDocument {
  /** The heads after each save. */
  readonly versions: (readonly TextOpId[])[] = [];
  isLog = false;
  isUnion = false;
  byLines = false;

  constructor(
    readonly log: string,
    everyOps: number,
    private readonly rules: number = MERGE_RULES.checked,
    name = NAME,
  ) {
    super(name, everyOps);
  }

  save(text: string, seq: number, live = true, more: Partial<TextOp> = {}): void {
    const { isLog, isUnion, byLines } = this;
    let base = this.document.heads();
    const edit = this.document.edited(base, diffToTextRuns(this.document.text(), text));
    for (const [index, runs] of [edit.settling, edit.runs].entries()) {
      if (runs.length === 0) continue;
      const head = { log: this.log, seq, index };
      const rules = index === 1 ? this.rules : MERGE_RULES.characters;
      const time = BigInt(2 * seq + index);
      const op = { ...head, base, runs, live, time, rules, tombstones: edit.tombstones };
      const mark = index === 0 ? { isSettling: true } : { isLog, isUnion, byLines, ...more };
      assert.deepEqual(this.add({ ...op, ...mark }), { ok: true });
      base = [head];
    }
    this.versions.push(base);
  }

  /** Saves as a program with this device's rules does, which shows its own merge. */
  editOwnMerge(edit: (shown: string) => string, seq: number): void {
    const { document, log, rules } = this;
    const shown = document.textAt(document.heads(), rules);
    const parts = [
      { runs: diffToTextRuns(document.fullText(), shown), isSettling: true },
      { runs: diffToTextRuns(shown, edit(shown)), rules },
    ].filter(({ runs }) => runs.length > 0);
    for (const [index, part] of parts.entries()) {
      const time = BigInt(2 * seq + index);
      this.add({ log, seq, index, time, base: document.heads(), live: true, ...part });
    }
  }

  take(ops: readonly TextOp[]): void {
    const known = new Set(this.ops);
    for (const op of ops) if (!known.has(op)) assert.deepEqual(this.add(op), { ok: true });
  }
}
