/** Lets users outside the workspace name a blocker by the same path as in any other argument. */
import { orNull } from '../../core/errors.js';
import { parseAssignment } from '../../tree/fields/assignments.js';
import type { Repository } from '../workspace/repository.js';

/** Turns `blocked_by+=tasks/a.md` into `blocked_by+=a.md`, which every copy can follow. */
export function withWorkspacePaths(
  repository: Repository,
  path: string,
  assignments: readonly string[],
): readonly string[] {
  if (repository.location.seenFrom === undefined) return assignments;
  const { blockedBy, parent } = repository.work.schemaInForce().taskRulesOf(path);
  const inWorkspace = (word: string): string => {
    const found = word.includes('/') ? orNull(() => repository.printedPath(word)) : null;
    return found !== null && repository.replica.view.entry(found) !== null ? found : word;
  };
  return assignments.map((argument) => {
    const { key, operator, text } = parseAssignment(argument);
    if (key !== blockedBy && key !== parent) return argument;
    return key + operator + text.replace(/[^\s[\],"'][^[\],"']*/g, inWorkspace);
  });
}
