/**
 * Ignore rules that can't be read never count as no rules, because a synced file can't be called
 * back. So the changes that such rules might keep out wait until the rules are repaired.
 */
import type { Advice } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { baseName, overlapsPathFilter, parentPath } from '../paths/names.js';
import { whyRulesPastLimit } from '../scan/ignore.js';
import { IGNORE_FILES, WN_IGNORE } from '../scan/ruleFiles.js';
import type { ScanResult } from '../scan/scan.js';
import { heldPath, type HeldPath } from '../paths/holds.js';
import { withoutHeld } from '../scan/leftOut.js';

interface UnknownRules {
  readonly file: string;
  /** Continues a sentence about the file. */
  readonly why: string;
  /** The rules apply to the paths that begin with this. */
  readonly prefix: string;
  /** True if edits of committed files wait, too. */
  readonly holdsEdits: boolean;
}

/** `released` are the paths that the user has named with `--force`. */
export function withoutUnknownRules(found: ScanResult, released: readonly string[]): ScanResult {
  const { unreadable, pastLimit } = found.rules;
  const unknown: readonly UnknownRules[] = [
    ...[...unreadable]
      .filter(([file]) => IGNORE_FILES.includes(baseName(file)))
      .map(([file, why]) => inFile(file, why, baseName(file) === WN_IGNORE)),
    ...[...pastLimit].map(([file, why]) => inFile(file, why, false)),
    ...found.outerRules.flatMap(({ file, folder, text }) => {
      const why = whyRulesPastLimit(text);
      return why === null ? [] : { file: file ?? folder, why, prefix: '', holdsEdits: false };
    }),
  ];
  if (unknown.length === 0) return found;
  const refused = new Map<string, HeldPath>();
  const named = released.filter((path) => path !== '');
  const whyLeftOut = (path: string, isNew: boolean): Advice | null => {
    if (pastLimit.has(path)) return null;
    const cause = unknown.find(
      ({ prefix, holdsEdits }) => (isNew || holdsEdits) && path.startsWith(prefix),
    );
    if (cause === undefined || overlapsPathFilter(path, named) || path === cause.file) return null;
    const message = `${cause.file} ${cause.why}, so wn can’t tell what it ignores`;
    return {
      message,
      repair: say`repair that file, or run: ${wn('commit', [workspacePath(path)], { force: true })}`,
    };
  };
  const edits = new Set(found.modified);
  for (const item of [...found.added, ...edits]) {
    const why = whyLeftOut(item.path, !edits.has(item));
    if (why !== null) refused.set(item.path, heldPath('unknown_rules', item.path, why));
  }
  const topmost = [...refused.values()].filter(({ path }) => !refused.has(parentPath(path)));
  return withoutHeld(found, topmost, ({ path }) => refused.has(path));
}

function inFile(file: string, why: string, holdsEdits: boolean): UnknownRules {
  return { file, why, prefix: file.replace(/[^/]*$/, ''), holdsEdits };
}
