/**
 * What a copy knows of its own damage. A reader that meets bad bytes has no lock, so it only names
 * the file as a suspect. A writer examines the suspects, and records what is really lost until a
 * sync has brought it back.
 *
 *   damage/suspects   one path on each line
 *   damage/known      JSON, see `DamageState`
 */
import { equalBytes, utf8 } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { Listeners } from '../../core/listeners.js';
import type { Commit } from '../../core/model/commit.js';
import { logId, type LogId, type NodeId } from '../../core/model/ids.js';
import { printTextsIn, say, type UserText } from '../../core/phrase.js';
import type { Path, Storage } from '../../core/ports.js';
import type { LogKey } from '../log/segment.js';

const SUSPECTS = 'damage/suspects';
const KNOWN = 'damage/known';
/** Damaged files stay here until their content is back. */
export const SET_ASIDE_FOLDER: Path = 'damage/files';

/** A segment with commits that the index knows, but that can't be read. The segment stays in place. */
export interface DamagedSegment {
  readonly log: LogId;
  readonly first: number;
  /** Ranges of seqs, each with its first and last. */
  readonly missing: readonly (readonly [number, number])[];
  /** The worknodes that the missing commits have changed. */
  readonly nodes: readonly NodeId[];
}

/** A log that a rebuild of the index couldn't read to its end. The history lacks the rest of it. */
export interface CutLog extends LogKey {
  /** The log had at least reached this seq. */
  readonly lastSeq: number;
  /** The seq of the first commit that was set aside. */
  readonly firstSeq: number;
}

/** Damage that another part of wn has found, and clears again. */
export interface OtherDamage {
  readonly message: string;
  readonly repair: UserText;
}

export interface HealedCounts {
  readonly commits: number;
  readonly chunks: number;
  /** Names for people, such as "the strong log". */
  readonly others: readonly string[];
  /** By remote, the files of a storage whose content this copy has stored again. */
  readonly storages?: Readonly<Record<string, number>>;
}

export interface DamageState {
  readonly segments: readonly DamagedSegment[];
  readonly cutLogs: readonly CutLog[];
  /** By hash, each lost chunk with a worknode that uses it. Null if that is unknown. */
  readonly chunks: Readonly<Record<string, NodeId | null>>;
  /** By subject. */
  readonly others: Readonly<Record<string, OtherDamage>>;
  /** What was healed, and hasn't been reported yet. */
  readonly unreported: HealedCounts | null;
  /** How often this copy has healed something, and when it last did. */
  readonly healings: { readonly count: number; readonly lastMs: number } | null;
}

const NO_DAMAGE: DamageState = {
  ...{ segments: [], cutLogs: [], chunks: {}, others: {} },
  ...{ unreported: null, healings: null },
};

export class KnownDamage {
  /** Commits that have arrived for damaged segments, by `commitKey`, until their segment is whole. */
  readonly replacements = new Map<string, Commit>();
  private readonly suspected = new Set<Path>();
  private readonly listeners = new Listeners();
  private cached = { bytes: new Uint8Array() as Uint8Array, state: NO_DAMAGE };

  constructor(
    private readonly storage: Storage,
    private readonly wallMs: () => number,
  ) {}

  /** Reads the file each time, because any process may have changed it. */
  get state(): DamageState {
    const bytes = this.read(KNOWN);
    if (bytes === null) return NO_DAMAGE;
    if (!equalBytes(bytes, this.cached.bytes)) this.cached = { bytes, state: parse(bytes) };
    return this.cached.state;
  }

  /** True if a sync has something to bring back. */
  get lacksData(): boolean {
    const { segments, cutLogs, chunks } = this.state;
    return segments.length + cutLogs.length + Object.keys(chunks).length > 0;
  }

  get lacksCommits(): boolean {
    const { segments, cutLogs } = this.state;
    return segments.length + cutLogs.length > 0;
  }

  /** True if a damaged segment lacks any of these commits. */
  lacksCommitsOf(span: LogKey & { readonly from: number; readonly to: number }): boolean {
    return this.state.segments.some(
      ({ log, missing }) =>
        log === logId(span.dev, span.epoch) &&
        missing.some(([from, to]) => from <= span.to && span.from <= to),
    );
  }

  get isAny(): boolean {
    return this.lacksData || Object.keys(this.state.others).length > 0;
  }

  /** True while the history lacks commits that the files on disk may show. */
  get isHistoryCut(): boolean {
    return this.state.cutLogs.length > 0;
  }

  /** Changes whenever damage makes this copy offer other commits. Older sessions must begin again. */
  get stage(): string {
    const { segments, cutLogs } = this.state;
    return `${segments.map(({ log, missing }) => `${log}/${missing[0]?.[0]}`).join()} ${cutLogs.length}`;
  }

  /** Throws `damage` while a cut history would look like deletes, or files like new ones. */
  refuseCutHistory(): void {
    if (this.isHistoryCut) throw cutHistoryError();
  }

  /** Needs no lock, and never throws. */
  suspect(file: Path): void {
    if (this.suspected.has(file)) return;
    this.suspected.add(file);
    // On a full or read-only disk, only this process knows.
    this.storage.append(SUSPECTS, utf8(`${file}\n`)).catch(() => undefined);
    this.listeners.notify();
  }

  get hasSuspects(): boolean {
    return this.suspected.size > 0 || this.read(SUSPECTS) !== null;
  }

  /** Calls `examine` with the suspects of all processes, and forgets them if it succeeds. */
  async takeSuspects(examine: (files: ReadonlySet<Path>) => Promise<void>): Promise<void> {
    const stored = Buffer.from(this.read(SUSPECTS) ?? []).toString('utf8');
    await examine(new Set([...this.suspected, ...stored.split('\n')]));
    this.suspected.clear();
    await this.storage.remove(SUSPECTS);
  }

  /** Calls `listener` after this process has named a suspect or changed the record, maybe in a write. */
  readonly listen = this.listeners.add;

  /** Needs the writer lock, like all methods below. Durable once resolved. */
  async update(change: Partial<DamageState>, healed?: Partial<HealedCounts>): Promise<void> {
    const before = this.state;
    const state = { ...before, ...change, ...(healed && this.withHealed(before, healed)) };
    const text = JSON.stringify(state);
    if (text === JSON.stringify(before)) return;
    await this.storage.replace(KNOWN, utf8(text));
    if (healed !== undefined && !this.lacksData)
      for (const file of await this.storage.list(SET_ASIDE_FOLDER)) await this.storage.remove(file);
    this.listeners.notify();
  }

  /** Null clears the subject's damage. */
  setOther(subject: string, damage: OtherDamage | null): Promise<void> {
    const { [subject]: _, ...others } = this.state.others;
    return this.update({
      others: damage === null ? others : { ...others, [subject]: printTextsIn(damage) },
    });
  }

  /** `name` goes into the sentence "healed damage in this copy: …". */
  noteHealed(name: string): Promise<void> {
    return this.update(this.withHealed(this.state, { others: [name] }));
  }

  noteHealedStorage(remote: string, files: number): Promise<void> {
    const before = this.state.unreported?.storages;
    const count = new Map(Object.entries(before ?? {})).get(remote) ?? 0;
    return this.update(
      this.withHealed(this.state, { storages: { ...before, [remote]: count + files } }),
    );
  }

  private withHealed(
    { unreported, healings }: DamageState,
    {
      commits = 0,
      chunks = 0,
      others = [],
      storages = unreported?.storages,
    }: Partial<HealedCounts>,
  ): Partial<DamageState> {
    return {
      unreported: {
        commits: (unreported?.commits ?? 0) + commits,
        chunks: (unreported?.chunks ?? 0) + chunks,
        others: [...new Set([...(unreported?.others ?? []), ...others])],
        ...(storages && { storages }),
      },
      healings: { count: (healings?.count ?? 0) + 1, lastMs: this.wallMs() },
    };
  }

  /** An empty read is the quickest way to see that there is no file, which is the usual case. */
  private read(path: Path): Uint8Array | null {
    return this.storage.readSync(path, 0, 0) && this.storage.readSync(path);
  }
}

export const CUT_HISTORY_HINT = say`your files are untouched; run ${wn('sync')} with a copy that has it; if that doesn’t help: ${wn('fsck', { repair: true })}`;

export function cutHistoryError(): WnError {
  return new WnError('damage', 'a part of this copy’s history is damaged, and not back yet', {
    hint: CUT_HISTORY_HINT,
  });
}

/** A record that is damaged itself counts as empty. The slow reading finds the damage again. */
function parse(bytes: Uint8Array): DamageState {
  return { ...NO_DAMAGE, ...(parseJson(bytes) as object) };
}
