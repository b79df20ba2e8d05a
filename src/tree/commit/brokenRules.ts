/**
 * Refuses a command that would break `wn.yaml` or an ignore file without a scan, such as an undo, a
 * move or a write of the library. `unreadableFiles.ts` and `unknownRules.ts` do that for a scan.
 */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Draft } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import { newestSchemaText, parseSchemaFile, SCHEMA_PATH } from '../fields/committedSchema.js';
import { baseName } from '../paths/names.js';
import { IGNORE_FILES, whyRuleFilePastLimit } from '../scan/ruleFiles.js';
import { fileContentOf } from '../text/readFile.js';

/** Throws `invalid` if `path` is a file of rules, and `text` can't be read as such. */
export function checkRulesText(path: string, text: string): void {
  if (path === SCHEMA_PATH) parseSchemaFile(text);
  const why = IGNORE_FILES.includes(baseName(path)) ? whyRuleFilePastLimit(path, text) : null;
  if (why === null) return;
  throw new WnError('invalid', `${path} ${why}`, {
    safe: 'nothing was changed',
    hint: 'use fewer or simpler patterns',
  });
}

/**
 * Call it before the draft is committed, and call its result before the commit is signed. Null if the
 * draft changes no rules. A file that was broken before may be repaired in several steps.
 */
export function rulesCheckFor(replica: Replica, draft: Draft): (() => void) | null {
  const nodes = [...draft.targets].filter((node) => node !== null);
  const isRules = (name = ''): boolean => name === SCHEMA_PATH || IGNORE_FILES.includes(name);
  const hasRules = (node: NodeId): boolean => isRules(replica.view.record(node).placed?.name);
  const known = nodes.filter(hasRules);
  if (known.length === 0 && !givesName(draft, isRules)) return null;
  const broken = new Set(known.filter((node) => errorIn(replica, node) !== null));
  return () => {
    for (const node of nodes.filter((each) => hasRules(each) && !broken.has(each))) {
      const error = errorIn(replica, node);
      if (error === null) continue;
      throw new WnError('invalid', `this change would break a file of rules: ${error.message}`, {
        safe: 'nothing was changed',
        hint: say`edit the file by hand, then run: ${wn('commit')}`,
      });
    }
  };
}

function givesName(draft: Draft, matches: (name: string) => boolean): boolean {
  for (const op of draft.planned()) if ('name' in op && matches(op.name)) return true;
  return false;
}

function errorIn(replica: Replica, node: NodeId): WnError | null {
  const path = replica.view.pathOf(node);
  if (path === null) return null;
  const text =
    path === SCHEMA_PATH ? newestSchemaText(replica) : fileContentOf(replica, node, path)?.text;
  try {
    checkRulesText(path, text ?? '');
    return null;
  } catch (error) {
    return rethrowIfBug(error);
  }
}
