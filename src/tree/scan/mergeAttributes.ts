/**
 * Finds the files that `.gitattributes` tells Git not to merge. Their owners know that a merge by
 * lines breaks them, so `wn` keeps them whole, too. This works without Git and its repository.
 */
import { memoize } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { IGNORE_PATTERNS_MAX } from '../../core/limits.js';
import type { WorkDir } from '../../core/ports.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { SCHEMA_PATH } from '../fields/committedSchema.js';
import { compilePatterns, isPatternWithinLimits } from '../fields/patterns.js';
import { joinPath, parentPath } from '../paths/names.js';
import { supportsFields } from '../text/renderFields.js';

interface MergeRule {
  readonly matches: (path: string) => boolean;
  readonly isWhole: boolean;
}

const LINE = /^(?:"([^"]*)"|([^\s#!]\S*))\s+(.*)$/;
const ABOUT_MERGING = /^(?:binary|[-!]?merge|merge=.*)$/;
const WHOLE = ['binary', '-merge', 'merge=binary'];

/** The test reads each folder's file once, so make a new test for each commit. */
export function unmergedByGitTest(dir: Pick<WorkDir, 'read'>): (path: string) => boolean {
  const read = (path: string): string => {
    const bytes = orNull(() => dir.read(path));
    return bytes === null ? '' : decodeSettingsFile(bytes);
  };
  const rulesIn = memoize(Infinity, (folder: string): readonly MergeRule[] => [
    ...(folder === '' ? [] : rulesIn(parentPath(folder))),
    ...parseRules(folder, read(joinPath(folder, '.gitattributes'))),
  ]);
  // `wn` reads neither fields nor types from a whole file, so `* binary` would switch tasks off.
  const isReadByWn = (path: string): boolean =>
    path === SCHEMA_PATH || (supportsFields(path) && /^\ufeff?---\r?\n/.test(read(path)));
  return (path) =>
    rulesIn(parentPath(path)).findLast(({ matches }) => matches(path))?.isWhole === true &&
    !isReadByWn(path);
}

function parseRules(folder: string, text: string): readonly MergeRule[] {
  return text.split('\n', IGNORE_PATTERNS_MAX).flatMap((line) => {
    const [, quoted, plain = '', attributes = ''] = LINE.exec(line.trim()) ?? [];
    const pattern = quoted ?? plain;
    const last = attributes.split(/\s+/).findLast((word) => ABOUT_MERGING.test(word));
    if (last === undefined || !isPatternWithinLimits(pattern)) return [];
    return [{ matches: matcherOf(folder, pattern), isWhole: WHOLE.includes(last) }];
  });
}

/** Unlike in `.gitignore`, a pattern that matches a folder doesn't match the files in it. */
function matcherOf(folder: string, pattern: string): MergeRule['matches'] {
  const compiled = compilePatterns([pattern, '!*/']);
  return (path) =>
    compiled.match(folder === '' ? path : path.slice(folder.length + 1), false) === true;
}
