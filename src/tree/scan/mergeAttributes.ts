/**
 * Reads from `.gitattributes` which files Git doesn't merge, and of which it keeps the lines of both
 * sides. Their owners know them best, so `wn` follows. This works without Git and its repository.
 */
import { memoize } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { IGNORE_PATTERNS_MAX } from '../../core/limits.js';
import type { WorkDir } from '../../core/ports.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { SCHEMA_PATH } from '../fields/committedSchema.js';
import { compilePatterns, isPatternWithinLimits } from '../fields/patterns.js';
import type { DefaultMerge } from '../fields/schema.js';
import { joinPath, parentPath } from '../paths/names.js';
import { supportsFields } from '../text/renderFields.js';

interface MergeRule {
  readonly matches: (path: string) => boolean;
  readonly merge: ReturnType<DefaultMerge>;
}

const LINE = /^(?:"([^"]*)"|([^\s#!]\S*))\s+(.*)$/;
const ABOUT_MERGING = /^(?:binary|[-!]?merge|merge=.*)$/;
const WHOLE = ['binary', '-merge', 'merge=binary'];

/** The result reads each folder's file once, so make a new one for each commit. */
export function mergeByGitAttributes(dir: Pick<WorkDir, 'read' | 'stat'>): DefaultMerge {
  const read = (path: string): string => {
    // Most folders have no such file, and a failed read costs ten times as much as a stat.
    const bytes = orNull(() => dir.stat(path) && dir.read(path));
    return bytes === null ? '' : decodeSettingsFile(bytes);
  };
  const rulesIn = memoize(Infinity, (folder: string): readonly MergeRule[] => [
    ...(folder === '' ? [] : rulesIn(parentPath(folder))),
    ...parseRules(folder, read(joinPath(folder, '.gitattributes'))),
  ]);
  // `wn` reads neither fields nor types from a whole file, so `* binary` would switch tasks off.
  const isReadByWn = (path: string): boolean =>
    path === SCHEMA_PATH || (supportsFields(path) && /^\ufeff?---\r?\n/.test(read(path)));
  return (path) => {
    const merge = rulesIn(parentPath(path)).findLast(({ matches }) => matches(path))?.merge;
    return merge === 'whole' && isReadByWn(path) ? undefined : merge;
  };
}

function parseRules(folder: string, text: string): readonly MergeRule[] {
  return text.split('\n', IGNORE_PATTERNS_MAX).flatMap((line) => {
    const [, quoted, plain = '', attributes = ''] = LINE.exec(line.trim()) ?? [];
    const pattern = quoted ?? plain;
    const last = attributes.split(/\s+/).findLast((word) => ABOUT_MERGING.test(word));
    if (last === undefined || !isPatternWithinLimits(pattern)) return [];
    const merge = WHOLE.includes(last) ? 'whole' : last === 'merge=union' ? 'union' : undefined;
    return [{ matches: matcherOf(folder, pattern), merge }];
  });
}

/** Unlike in `.gitignore`, a pattern that matches a folder doesn't match the files in it. */
function matcherOf(folder: string, pattern: string): MergeRule['matches'] {
  const compiled = compilePatterns([pattern, '!*/']);
  return (path) =>
    compiled.match(folder === '' ? path : path.slice(folder.length + 1), false) === true;
}
