/**
 * Finds committed paths that other accounts can't read here, but can on other machines. `wn` doesn't
 * make those private by itself, because a service there may need them.
 */
import { orNull } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { named, say } from '../../core/phrase.js';
import { parentPath } from '../../tree/paths/names.js';
import { restrictedTest } from '../../tree/scan/restricted.js';
import { isPrivateNode } from '../../tree/text/renderFile.js';
import type { Repository } from '../workspace/repository.js';
import { warning, withKind, type Finding } from './finding.js';

/** Names only the outermost of such folders, and nothing in a private folder. */
export function checkClosedModes({ replica, work }: Repository): readonly Finding[] {
  const { view } = replica;
  const isRestricted = restrictedTest(work.dir, replica);
  const covered = new Set<string>();
  const findings: Finding[] = [];
  for (const { path, node } of view.walk()) {
    if (covered.has(parentPath(path)) || isPrivateNode(view, node)) {
      covered.add(path);
      continue;
    }
    const stat = orNull(() => work.dir.stat(path));
    if (stat === null) continue;
    const isClosed = stat.isPrivate === true && stat.closed !== undefined;
    if (!isClosed && !isRestricted(path, stat)) continue;
    covered.add(path);
    const found = warning(
      say`other accounts can’t read ${named(path)} here, but can on other machines`,
      say`if no service there needs it, make it private everywhere: ${wn('commit', { force: true }, [workspacePath(path)])}`,
      path,
    );
    findings.push(withKind('closed_mode', found));
  }
  return findings;
}
