/**
 * The texts of the merges that earlier questions to the history have computed, in one note of the index.
 * The versions of a file share most lines, so the note has each line once.
 *
 * A text is found by the ids of the merged commits, and only for a document without a void op. So it is
 * right even if an older program has changed the index. A purge and a revocation drop the note anyway.
 */
import { utf8 } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import { hashHex } from '../../core/model/crypto.js';
import { NEWEST_MERGE_RULES } from '../../core/model/op.js';
import type { TextOpId } from '../../crdt/text/op.js';
import { OLD_MERGES_NOTE } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';

/** Bounds the note, and the time to read it. */
const OLD_MERGES_UNITS_MAX = 1024 * 1024;
/** What the note needs for a text's key, for a range, and around a line. */
const [KEY_UNITS, RANGE_UNITS, LINE_UNITS] = [32, 12, 3];

/** Pairs of a first line and a number of lines. */
type Ranges = readonly number[];

interface Note {
  readonly lines: readonly string[];
  readonly texts: readonly (readonly [key: string, ranges: Ranges])[];
}

class TextsByLines {
  readonly texts = new Map<string, Ranges>();
  readonly lines: string[];
  private numbers: Map<string, number> | undefined;
  private units = 0;

  constructor({ lines, texts }: Note = { lines: [], texts: [] }) {
    this.lines = [...lines];
    for (const line of lines) this.units += line.length + LINE_UNITS;
    for (const [key, ranges] of texts) this.list(key, ranges);
  }

  get(key: string): string | undefined {
    const ranges = this.texts.get(key);
    if (ranges === undefined) return undefined;
    const parts: string[] = [];
    for (let at = 0; at < ranges.length; at += 2)
      parts.push(this.lines.slice(ranges[at], ranges[at]! + ranges[at + 1]!).join('\n'));
    return parts.join('\n');
  }

  /** Returns false if the text may not fit. */
  tryAdd(key: string, text: string): boolean {
    if (this.units + text.length > OLD_MERGES_UNITS_MAX) return false;
    const numbers = (this.numbers ??= new Map(this.lines.map((line, at) => [line, at])));
    const ranges: number[] = [];
    let next = -1;
    for (const line of text.split('\n')) {
      if (this.lines[next] !== line) {
        next = this.numberOf(line, next, numbers);
        if (next !== (ranges.at(-2) ?? NaN) + ranges.at(-1)!) ranges.push(next, 0);
      }
      ranges[ranges.length - 1]! += 1;
      next += 1;
    }
    this.list(key, ranges);
    return true;
  }

  private numberOf(line: string, next: number, numbers: Map<string, number>): number {
    // An empty line among new ones is stored again, so that it doesn't end their range.
    if (line === '' && next === this.lines.length) return this.append(line);
    return numbers.getOrInsertComputed(line, () => this.append(line));
  }

  private append(line: string): number {
    this.units += line.length + LINE_UNITS;
    // A copy, since a part of a string would keep the whole text in memory.
    return this.lines.push(Buffer.from(line).toString()) - 1;
  }

  private list(key: string, ranges: Ranges): void {
    this.texts.set(key, ranges);
    this.units += KEY_UNITS + (RANGE_UNITS * ranges.length) / 2;
  }
}

/** Serves one question. */
export class OldMerges {
  private stored: TextsByLines | undefined;
  /** The stored texts that this question has read or added. */
  private readonly used = new Set<string>();
  private isChanged = false;
  private hasMadeRoom = false;
  private readonly rewrites: number;

  constructor(private readonly replica: Replica) {
    this.rewrites = replica.rewrites;
  }

  /** The document must have no void op. `name` is its first name, which chooses how it merges. */
  textAt(name: string, heads: readonly TextOpId[], merge: () => string): string {
    const ops = heads.map((head) => `${this.replica.history.record(head)?.id}/${head.index}`);
    const identity = JSON.stringify([NEWEST_MERGE_RULES, name, ops.sort()]);
    const key = hashHex('wn/file/1', utf8(identity)).slice(0, KEY_UNITS);
    this.used.add(key);
    const known = (this.stored ??= this.read()).get(key);
    if (known !== undefined) return known;
    const text = merge();
    if (this.stored.tryAdd(key, text) || this.makeRoom().tryAdd(key, text)) this.isChanged = true;
    return text;
  }

  /** Does nothing if that would wait, or if a purge has come in between. */
  async save(): Promise<void> {
    const { replica, stored } = this;
    if (stored === undefined || !this.isChanged) return;
    const note: Note = { lines: stored.lines, texts: [...stored.texts] };
    const bytes = await replica.ports.deflate.deflateRaw(utf8(JSON.stringify(note)), 'fast');
    if (replica.rewrites === this.rewrites) await replica.tryWriteNote(OLD_MERGES_NOTE, bytes);
  }

  private read(): TextsByLines {
    const bytes = this.replica.note(OLD_MERGES_NOTE).get();
    const json = bytes && this.replica.ports.deflate.inflateRaw(bytes, 16 * OLD_MERGES_UNITS_MAX);
    const note = json && (parseJson(Buffer.from(json).toString()) as Note | undefined);
    return new TextsByLines(note ?? undefined);
  }

  /** Drops the texts of other questions, once. */
  private makeRoom(): TextsByLines {
    const old = this.stored!;
    if (this.hasMadeRoom) return old;
    this.hasMadeRoom = true;
    const kept = new TextsByLines();
    for (const key of this.used) {
      const text = old.get(key);
      if (text !== undefined) kept.tryAdd(key, text);
    }
    return (this.stored = kept);
  }
}
