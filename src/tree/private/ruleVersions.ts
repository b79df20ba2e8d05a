/**
 * Tells a change of the ignore rules that the user made from one that happened to the user. It
 * compares three versions: the rules that `wn` knew, those that the user `started` from, and those
 * that hold `now`. Only the step from the second to the third is the user's own.
 */
import { WnError } from '../../core/errors.js';
import { IGNORE_PATTERNS_MAX } from '../../core/limits.js';
import type { OuterIgnoreFile, WorkDir } from '../../core/ports.js';
import { isPatternWithinLimits } from '../fields/patterns.js';
import { baseName, joinPath, parentPath } from '../paths/names.js';
import { IgnoreRules } from '../scan/ignore.js';
import { enterFolder, IGNORE_FILES, RulesSeen, type RuleReader } from '../scan/ruleFiles.js';
import { type UnsyncedTest, unsyncedTestOfRules } from '../scan/unsynced.js';
import { wereSeenAsWritten, type KnownRules } from './record.js';

/** One version of all rules of a workspace. Reads a folder's files when a path first needs them. */
export class RuleVersion {
  /** Judges committed files. */
  readonly isUnsynced: UnsyncedTest;
  private readonly byFolder = new Map<string, IgnoreRules>();

  constructor(
    dir: WorkDir,
    private readonly read: RuleReader,
    private readonly root: () => IgnoreRules,
    asWritten = false,
  ) {
    this.isUnsynced = unsyncedTestOfRules(dir, read, asWritten);
  }

  /** Judges a new path, whose folders aren't ignored. */
  ignores(path: string, isFolder: boolean): boolean {
    return this.rulesIn(parentPath(path)).ignores(path, isFolder);
  }

  /** `holds` saves reading the ignore files that the folder lacks. */
  rulesIn(folder: string, holds?: (name: string) => boolean): IgnoreRules {
    return this.byFolder.getOrInsertComputed(folder, () => {
      const above = folder === '' ? this.root() : this.rulesIn(parentPath(folder));
      return enterFolder(this.read, folder, above, holds);
    });
  }
}

export class RuleVersions {
  readonly before: RuleVersion;
  /** The known rules as an earlier version applied them. Null unless it was the last to see them. */
  readonly beforeUpgrade: RuleVersion | null;
  /** Like its `isUnsynced`. A copy that has only received files knows no rules, so the present ones count. */
  readonly wasUnsyncedAsWritten: UnsyncedTest | undefined;
  readonly started: RuleVersion;
  readonly now: RuleVersion;
  /** True once a file was read that a program seems to be writing. Its known text counts for now. */
  isUnsettled = false;
  private readonly seen: RulesSeen;
  private readonly known: ReadonlyMap<string, string>;
  private readonly current = new Map<string, string | undefined>();
  private readonly outer: readonly OuterIgnoreFile[];
  private readonly checkout: string;

  /** `isJustSaved` says whether a change at this path is so recent that more may follow. */
  constructor(
    private readonly dir: WorkDir,
    private readonly rules: KnownRules | null,
    private readonly isJustSaved: (path: string) => boolean,
  ) {
    this.checkout = dir.checkout?.position() ?? '';
    this.seen = new RulesSeen(dir);
    this.known = new Map(rules?.texts);
    this.outer = dir.outerRules();
    const rootOf = (outer: readonly OuterIgnoreFile[], caseInsensitive = dir.rulesIgnoreCase()) =>
      IgnoreRules.root({ caseInsensitive }, outer);
    this.now = new RuleVersion(dir, this.readNow, () => rootOf(this.outer));
    this.before = new RuleVersion(
      dir,
      (path) => this.known.get(path),
      () => rootOf(rules?.outer ?? [], rules?.caseInsensitive),
    );
    const asWritten = { caseInsensitive: rules?.caseInsensitive ?? false, asWritten: true };
    const oldRoot = (): IgnoreRules => IgnoreRules.root(asWritten, rules?.outer);
    this.beforeUpgrade = wereSeenAsWritten(rules)
      ? new RuleVersion(dir, (path) => this.known.get(path), oldRoot, true)
      : null;
    this.wasUnsyncedAsWritten =
      rules === null
        ? unsyncedTestOfRules(dir, this.readNow, true)
        : this.beforeUpgrade?.isUnsynced;
    this.started = new RuleVersion(
      dir,
      (path) => this.startingText(path, this.known.get(path), this.readNow(path)),
      () => rootOf(this.startingOuter()),
    );
  }

  /** The rules that were read from disk, to be recorded. */
  get summary(): KnownRules {
    const texts = [...this.current].flatMap(([path, text]) =>
      text === undefined ? [] : [[path, text] as const],
    );
    const { outer, checkout } = this;
    const linked = [...this.seen.linked];
    return {
      texts,
      linked,
      outer,
      caseInsensitive: this.dir.rulesIgnoreCase(),
      checkout,
      byKey: true,
    };
  }

  /** Reads a folder's rules. Returns its ignore files that can't be read. */
  enter(folder: string, names: ReadonlySet<string>): readonly string[] {
    const holds = (name: string): boolean =>
      names.has(name) || this.known.has(joinPath(folder, name));
    this.now.rulesIn(folder, holds);
    const files = IGNORE_FILES.map((name) => joinPath(folder, name));
    return files.filter((path) => this.seen.unreadable.has(path));
  }

  private readonly readNow: RuleReader = (path) => {
    if (!this.current.has(path)) this.current.set(path, this.effectiveText(path));
    return this.current.get(path);
  };

  private effectiveText(path: string): string | undefined {
    const [known, { unreadable }] = [this.known.get(path), this.seen];
    let text: string | undefined;
    try {
      text = this.seen.read(path);
    } catch (error) {
      if (!(error instanceof WnError)) throw error;
      unreadable.set(path, error.message);
    }
    const isMissed = text === undefined && !IGNORE_FILES.includes(baseName(path));
    if (unreadable.has(path) || isMissed) return known;
    const isShorter = known !== undefined && text !== known && known.startsWith(text ?? '');
    if (!isShorter || !(this.isJustSaved(path) || this.dir.openForWriting([path]).size > 0))
      return text;
    this.isUnsettled = true;
    return known;
  }

  /** A file that no longer applies wasn't edited: a setting or the environment has changed. */
  private startingOuter(): readonly OuterIgnoreFile[] {
    return this.outer.map((now) => {
      const known = this.rules?.outer.find(({ file }) => file === now.file);
      if (known === undefined || now.file === undefined) return now;
      return { ...now, text: this.startingText(now.file, known.text, now.text) ?? '' };
    });
  }

  private startingText(file: string, known?: string, now?: string): string | undefined {
    if (now === known || (now !== undefined && isDamaged(known ?? '', now))) return now;
    const put = this.dir.checkout?.versionPutSince(this.rules?.checkout ?? '', file) ?? null;
    if (put === null) return known;
    if (put === 'on disk') return now;
    // Git leaves alone a file that it doesn't track, but `git stash -u` removes it.
    return put.text ?? (now === undefined ? undefined : known);
  }
}

/** Whether the text was cut off, is garbled, or has rules that `wn` newly has to skip. */
function isDamaged(before: string, now: string): boolean {
  const isCut = /[^\n]$/.test(now) && before.startsWith(now) && /[^\r\n]/.test(before[now.length]!);
  const skipped = (text: string): number => {
    const lines = text.split('\n');
    return lines.length - lines.filter(isPatternWithinLimits).slice(0, IGNORE_PATTERNS_MAX).length;
  };
  return isCut || now.includes('\0') || skipped(now) > skipped(before);
}
