/**
 * Decides which new files the tree ignores. The rules come from `.gitignore` and `.wnignore`,
 * nested as in Git, from `.stignore`, and from Git's files outside the workspace. Programs' own files,
 * `.wn` and `.git` in any spelling are always left out. The scan asks only about new files.
 * `unsynced.ts` applies `.wnignore` to committed ones.
 */
import { utf8 } from '../../core/bytes.js';
import { hashHex } from '../../core/model/crypto.js';
import {
  IGNORE_GLOBSTARS_MAX,
  IGNORE_PATTERN_CHARS_MAX,
  IGNORE_PATTERNS_MAX,
} from '../../core/limits.js';
import type { OuterIgnoreFile } from '../../core/ports.js';
import { baseName, isGitOrWnName, joinPath, splitPath } from '../paths/names.js';
import {
  compilePatterns,
  isPatternWithinLimits,
  type PathMatcher,
  type PatternOptions,
} from '../fields/patterns.js';
import { isNasFolder, isTemporaryName } from './temporaryNames.js';
import { compileStignore } from './stignore.js';

/** Prefix of files that are being written; they are renamed when complete. */
const TEMPORARY_PREFIX = '.wn-tmp-';
/** Shows the open conflicts to the user, at the top of the folder. Each copy has its own. */
export const CONFLICTS_FILE = 'WN-CONFLICTS.md';
/** Increase this when the meaning of ignore rules changes, so that scans list all folders again. */
const RULES_VERSION = 5;
/** The digest of the built-in rules alone, in this version. */
const NO_RULES = String(RULES_VERSION).padStart(64, '0');

/** A name that no real rule mentions. A rule that matches it therefore matches every name. */
const ANY_NAME = '\x7f'.repeat(9);

interface Level {
  /** The folder whose files gave the rules; '' for the root. */
  readonly folder: string;
  /** Prefix for paths in `folder` if the rules come from outside the workspace; else ''. */
  readonly outside: string;
  readonly lines: readonly string[];
  readonly patterns: PathMatcher;
  /** Whether some lines (`!…`) re-include what others ignore. */
  readonly hasBack: boolean;
  /** Set if the lines are those of a `.stignore`. */
  readonly isSyncthing?: true;
}

export interface IgnoreOptions extends PatternOptions {
  /** Called for each pattern that is skipped, since it would take too long. */
  readonly onSkipped?: (folder: string, pattern: string) => void;
}

/** The rules that hold in one folder. Immutable: `enter` gives those of a subfolder. */
export class IgnoreRules {
  private known: string | null = null;

  private constructor(
    private readonly levels: readonly Level[],
    private readonly options: IgnoreOptions,
    /** An earlier version may have committed such a folder. It gets no further files. */
    private readonly isInNasFolder = false,
  ) {}

  /** Rules from outside the workspace, the weakest first. `enter('', …)` adds the root's own. */
  static root(options: IgnoreOptions = {}, outer: readonly OuterIgnoreFile[] = []): IgnoreRules {
    const levels = outer.map(({ folder, place, text }): Level => {
      const lines = boundedLines(linesOf(text), folder, options);
      const outside = place === '' ? '' : `${place}/`;
      // A rule like `work/` keeps the workspace out of Git, not out of `wn`. For its content, other
      // rules decide.
      const folders = splitPath(place).map((_, at, parts) => parts.slice(0, at + 1).join('/'));
      return levelOf('', outside, [...lines, ...folders.map(unignored)], options);
    });
    const rules = new IgnoreRules(levels, options);
    return rules.ignoresAll() ? rules.withoutCatchAlls() : rules;
  }

  /** The rules inside a folder that isn't ignored, given the text of its ignore files. */
  enter(
    folder: string,
    gitignore?: string,
    wnignore?: string,
    stignore: readonly string[] = [],
  ): IgnoreRules {
    const lines = boundedLines([...linesOf(gitignore), ...linesOf(wnignore)], folder, this.options);
    const above = this.levelsInside(folder);
    const isInNasFolder =
      this.isInNasFolder || (isNasFolder(baseName(folder)) && this.ignores(folder, true));
    const isSame = above === this.levels && isInNasFolder === this.isInNasFolder;
    if (lines.length + stignore.length === 0 && isSame) return this;
    const own = lines.length === 0 ? [] : [levelOf(folder, '', lines, this.options)];
    if (stignore.length > 0) own.unshift(syncthingLevelOf(folder, stignore, this.options));
    return new IgnoreRules([...above, ...own], this.options, isInNasFolder);
  }

  /**
   * If a stronger rule re-includes a folder, the weaker rules that ignore it don't apply to its
   * content.
   */
  private levelsInside(folder: string): readonly Level[] {
    if (folder === '' || !this.levels.some(({ hasBack }, at) => at > 0 && hasBack)) {
      return this.levels;
    }
    const verdicts = this.levels.map((level) => matchIn(level, folder, true));
    if (!verdicts.includes(true) || verdicts.findLast((each) => each !== null) === true)
      return this.levels;
    return this.levels.flatMap((level, at) => {
      if (verdicts[at] !== true) return level;
      if (level.isSyncthing) return [];
      const back = unignored(pathIn(level, folder));
      return levelOf(level.folder, level.outside, [...level.lines, back], this.options);
    });
  }

  private ignoresAll(): boolean {
    return this.ignores(ANY_NAME, false, true) && this.ignores(ANY_NAME, true, true);
  }

  /**
   * Drops rules like `work/*`, which keep the whole workspace out of Git: for `wn` it must not be
   * empty.
   */
  private withoutCatchAlls(): IgnoreRules {
    const { options } = this;
    const levels = this.levels.map(({ folder, outside, lines }): Level => {
      const some = lines.filter((line) => {
        const alone = levelOf(folder, outside, [line], options);
        return !new IgnoreRules([alone], options).ignoresAll();
      });
      return levelOf(folder, outside, some, options);
    });
    return new IgnoreRules(levels, options);
  }

  /**
   * Drops each line that ignores `path`, a folder above it, or every name in it, as `dist/*` does. For a
   * folder, call it on the rules inside that folder.
   */
  withoutRulesFor(path: string, isFolder: boolean): IgnoreRules {
    const { options } = this;
    const probe = isFolder ? joinPath(path, ANY_NAME) : path;
    const levels = this.levels.map(({ folder, outside, lines, isSyncthing }): Level => {
      const levelWith = (some: readonly string[]): Level =>
        isSyncthing
          ? syncthingLevelOf(folder, some, options)
          : levelOf(folder, outside, some, options);
      return levelWith(lines.filter((line) => matchIn(levelWith([line]), probe, false) !== true));
    });
    return new IgnoreRules(levels, options);
  }

  /**
   * A hash of the rules, of `RULES_VERSION` and of case sensitivity. If it changes, a scan must
   * list the folder again.
   */
  get digest(): string {
    // Hashing takes four milliseconds to load, and many workspaces have no rules.
    if (this.levels.length === 0) return NO_RULES;
    this.known ??= hashHex(
      'wn/ignore/1',
      utf8(
        JSON.stringify([
          RULES_VERSION,
          this.options.caseInsensitive ?? false,
          this.levels.map(({ folder, outside, lines }) => [folder, outside, lines]),
        ]),
      ),
    );
    return this.known;
  }

  /**
   * Whether to ignore something new at `path`. The deepest folder with a matching rule decides. Ask
   * about each parent first, since no rule can re-include a file in an ignored folder. If no rule
   * matches, the temporary files of programs are ignored, unless the user has `named` them.
   */
  ignores(path: string, isFolder: boolean, named = false): boolean {
    const name = baseName(path);
    if (isGitOrWnName(name) || name.startsWith(TEMPORARY_PREFIX)) return true;
    if (path === CONFLICTS_FILE && !isFolder && !named) return true;
    for (let at = this.levels.length - 1; at >= 0; at--) {
      const matched = matchIn(this.levels[at] as Level, path, isFolder);
      if (matched !== null) return matched;
    }
    return !named && (this.isInNasFolder || isTemporaryName(name, isFolder));
  }

  /** The line that ignores a path, and the folder from which it applies. Null if no line does. */
  ruleFor(path: string, isFolder: boolean): { folder: string; pattern: string } | null {
    const level = this.levels.findLast((each) => matchIn(each, path, isFolder) !== null);
    const pattern = level?.patterns.patternFor(pathIn(level, path), isFolder);
    return level === undefined || pattern === undefined ? null : { folder: level.folder, pattern };
  }
}

function levelOf(
  folder: string,
  outside: string,
  lines: readonly string[],
  options: IgnoreOptions,
): Level {
  const hasBack = lines.some((line) => line.startsWith('!'));
  return { folder, outside, lines, patterns: compilePatterns(lines, options), hasBack };
}

function syncthingLevelOf(folder: string, rules: readonly string[], options: IgnoreOptions): Level {
  const lines = boundedLines(rules, folder, options);
  const patterns = compileStignore(lines, options, (rule) => options.onSkipped?.(folder, rule));
  return { folder, outside: '', lines, patterns, hasBack: false, isSyncthing: true };
}

function matchIn(level: Level, path: string, isFolder: boolean): boolean | null {
  return level.patterns.match(pathIn(level, path), isFolder);
}

/** A workspace path, relative to the folder of a level's rules. */
function pathIn({ folder, outside }: Level, path: string): string {
  return folder === '' ? outside + path : path.slice(folder.length + 1);
}

/** The pattern that re-includes one folder. */
function unignored(folder: string): string {
  return `!${patternOfPath(folder)}/`;
}

/** The pattern that matches this path and no other. */
export function patternOfPath(path: string): string {
  return `/${path.replace(/[\\*?[\] ]/g, '\\$&')}`;
}

/**
 * Drops patterns that would take too long or exceed the maximum, and reports them with their
 * folder.
 */
function boundedLines(
  lines: readonly string[],
  where: string,
  { onSkipped }: IgnoreOptions,
): readonly string[] {
  const bounded = lines.filter(isPatternWithinLimits).slice(0, IGNORE_PATTERNS_MAX);
  if (onSkipped !== undefined && bounded.length < lines.length) {
    const applied = new Set(bounded);
    for (const line of lines) if (!applied.has(line)) onSkipped(where, line);
  }
  return bounded;
}

/**
 * Why some rules of an ignore file can't be applied, to continue a sentence about the file. Null if all
 * can. `before` is the `.gitignore` beside a `.wnignore`, because their patterns count together.
 */
export function whyRulesPastLimit(text: string, before?: string): string | null {
  const lines = linesOf(text);
  const slow = lines.find((line) => !isPatternWithinLimits(line));
  if (slow !== undefined && slow.length > IGNORE_PATTERN_CHARS_MAX)
    return `has a pattern of over ${IGNORE_PATTERN_CHARS_MAX} characters`;
  if (slow !== undefined)
    return `has a pattern with over ${IGNORE_GLOBSTARS_MAX} ** between slashes (${slow})`;
  if (lines.length > IGNORE_PATTERNS_MAX) return `has over ${IGNORE_PATTERNS_MAX} patterns`;
  const room = IGNORE_PATTERNS_MAX - linesOf(before).length;
  if (room < 0 || lines.length <= room) return null;
  return `has over ${IGNORE_PATTERNS_MAX} patterns together with the .gitignore beside it`;
}

/** Like `whyRulesPastLimit`, for the rules of a `.stignore`. */
export function whyStignorePastLimit(rules: readonly string[]): string | null {
  let isSkipped = false;
  syncthingLevelOf('', rules, { onSkipped: () => (isSkipped = true) });
  return isSkipped ? 'has patterns that are too many, too long or too slow to match' : null;
}

/** Lines that hold a pattern, without byte order mark and CRs, as Git reads them. */
function linesOf(text: string | undefined): readonly string[] {
  if (text === undefined) return [];
  const lines = text.replace(/^\ufeff/, '').split(/\r?\n/);
  return lines.filter((line) => line.trim() !== '' && !line.startsWith('#'));
}
