/**
 * Leaves out a changed link to a new file that the commit leaves out, and the other changed links in its
 * folder. A certificate's renewal changes them together, so other devices keep a pair that matches.
 */
import { orNull } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { named, say } from '../../core/phrase.js';
import type { WorkDir } from '../../core/ports.js';
import type { Replica } from '../../repo/replica.js';
import { linkDestination, parentPath } from '../paths/names.js';
import type { TreeState } from '../snapshot/state.js';
import { deletedEntries, withoutDeletes, withoutHeld } from './leftOut.js';
import type { Findings } from './moves.js';
import { heldPath } from '../paths/holds.js';

interface Places {
  readonly replica: Replica;
  readonly dir: WorkDir;
  readonly state: TreeState;
}

/** As many as Linux follows. */
const LINKS_MAX = 40;

/** `staysOut` judges a file on disk that isn't committed. */
export function withoutWaitingLinks(
  { replica, dir, state }: Places,
  findings: Findings,
  staysOut: (path: string) => boolean,
): Findings {
  const { found, moves } = findings;
  const links = [...found.added, ...found.modified].filter(
    ({ type, path }) => type === 'symlink' && !moves.moved.has(path),
  );
  /** By the folder of the links. */
  const awaited = new Map<string, string>();
  for (const { path } of links) {
    const file = fileBehind(dir, path);
    if (file !== null && !state.entries.has(file) && !moves.moved.has(file) && staysOut(file))
      awaited.set(parentPath(path), file);
  }
  if (awaited.size === 0) return findings;
  const waiting = new Set(links.filter(({ path }) => awaited.has(parentPath(path))));
  const refusals = [...waiting].map(({ path }) => {
    const file = awaited.get(parentPath(path))!;
    return heldPath('waits_for_path', path, {
      message: say`waits for ${named(file)}, which is left out, so that other devices get no link to nothing`,
      repair: say`see: ${wn('status', [workspacePath(file)])}`,
    });
  });
  const rest = withoutHeld(found, refusals);
  // The committed links still need the files to which they lead.
  const needed = new Set(
    [...waiting].map(({ path }) => {
      const node = state.entries.get(path)?.node;
      const content = node === undefined ? null : replica.view.content(node);
      return content?.kind === 'link' ? destinationOf(dir, path, content.target) : null;
    }),
  );
  const gone = deletedEntries({ found: rest, moves });
  const staying = gone.filter(({ path }) => needed.has(path));
  return withoutDeletes({ found: rest, moves }, gone, staying);
}

function destinationOf(dir: WorkDir, path: string, target: string): string | null {
  const inside = dir.pathOfAbsolute?.(target) ?? null;
  return inside ?? linkDestination(path, target);
}

/** The regular file in the workspace to which a link leads. */
function fileBehind(dir: WorkDir, link: string): string | null {
  let at: string | null = link;
  for (let count = 0; at !== null && count < LINKS_MAX; count++) {
    const path: string = at;
    const target = orNull(() => dir.readLink(path));
    if (target === null) return orNull(() => dir.stat(path))?.kind === 'file' ? path : null;
    at = destinationOf(dir, path, target);
  }
  return null;
}
