/**
 * Records when the commands of this copy's workers ran in its folder. A file whose change time is in such
 * a period counts as written by a command. A scan after each command would cost more than most jobs.
 *
 * Each line is JSON: `[KEY, FROM, UNTIL]` for a command, or `[KEY, TIME]` for a file into which wn has
 * merged, with the change time that the file had before. The last line of a key counts.
 */
import * as fs from 'node:fs';
import { toHex } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import type { Clock, FileStat, Rng } from '../../core/ports.js';
import { every } from '../../core/retry.js';
import { FILE_MODE } from '../../node/disk/durable.js';
import { ignoringSystemErrors } from '../../node/disk/faults.js';

/** A running command's period reaches into the future. After a kill, it thus ends by itself. */
const RENEW_MS = 2_000;
/** The clock of a file system may be a tick behind. */
const TICK_MS = 10;
const BYTES_BEFORE_SHORTENING = 128 * 1024;

type Line = readonly [key: string, fromMs: number, untilMs?: number];

export class CommandTimes {
  private readonly process: string;
  private commands = 0;
  private shortenAtBytes = BYTES_BEFORE_SHORTENING;

  constructor(
    private readonly file: string,
    private readonly clock: Clock,
    rng: Rng,
  ) {
    this.process = toHex(rng.bytes(4));
  }

  /** Returns the function to call when the command has ended. */
  begin(): () => void {
    const [key, fromMs] = [`${this.process}-${++this.commands}`, this.clock.wallMs() - TICK_MS];
    const note = (forMs: number): void => this.append([key, fromMs, this.clock.wallMs() + forMs]);
    note(2 * RENEW_MS);
    const stop = every(this.clock, RENEW_MS, () => note(2 * RENEW_MS));
    return () => (stop(), note(1));
  }

  /** Keeps a merge by wn from making a person's edit look like a command's, and the reverse. */
  noteMerge(before: FileStat, after: FileStat): void {
    this.append([keyOf(after), writtenMs(this.read(), before)]);
  }

  /** The test says whether a file was last written while commands ran, all of which have ended. */
  leftoverTest(): (stat: FileStat) => boolean {
    const [lines, nowMs] = [this.read(), this.clock.wallMs()];
    return (stat) => {
      const periods = periodsAround(lines, writtenMs(lines, stat));
      return periods.length > 0 && periods.every(([, , untilMs]) => untilMs! <= nowMs + 1);
    };
  }

  get isLong(): boolean {
    return this.size > this.shortenAtBytes;
  }

  /** Keeps only the lines that concern these files, or running commands. */
  shorten(files: readonly FileStat[]): void {
    const [lines, nowMs] = [this.read(), this.clock.wallMs()];
    const kept = new Set([...lines.values()].filter(([, , untilMs = 0]) => untilMs > nowMs));
    for (const stat of files) {
      const merge = lines.get(keyOf(stat)) ?? [];
      for (const line of [merge, ...periodsAround(lines, writtenMs(lines, stat))])
        if (line.length > 0) kept.add(line as Line);
    }
    ignoringSystemErrors(() => fs.writeFileSync(this.file, [...kept].map(textOf).join('')));
    this.shortenAtBytes = BYTES_BEFORE_SHORTENING + 2 * this.size;
  }

  private get size(): number {
    return ignoringSystemErrors(() => fs.statSync(this.file).size) ?? 0;
  }

  /** Without a line, a leftover only stays where it is. So a full disk is no error. */
  private append(line: Line): void {
    ignoringSystemErrors(() => fs.appendFileSync(this.file, textOf(line), { mode: FILE_MODE }));
  }

  private read(): ReadonlyMap<string, Line> {
    const text = ignoringSystemErrors(() => fs.readFileSync(this.file, 'utf8')) ?? '';
    const lines = text.split('\n').map(parseJson).filter(Array.isArray) as unknown as Line[];
    return new Map(lines.map((line) => [line[0], line]));
  }
}

function textOf(line: Line): string {
  return `${JSON.stringify(line)}\n`;
}

function keyOf({ ino, ctimeMs }: FileStat): string {
  return `${ino}@${ctimeMs}`;
}

function writtenMs(lines: ReadonlyMap<string, Line>, stat: FileStat): number {
  return lines.get(keyOf(stat))?.[1] ?? stat.ctimeMs;
}

function periodsAround(lines: ReadonlyMap<string, Line>, timeMs: number): readonly Line[] {
  return [...lines.values()].filter(
    ([, fromMs, untilMs = 0]) => fromMs <= timeMs && timeMs <= untilMs,
  );
}
