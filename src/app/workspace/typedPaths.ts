/** Makes path arguments begin at the top of the workspace. Their names stay as they were typed. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { WnError } from '../../core/errors.js';
import { mayHaveOtherSpelling } from '../../core/text/nameKey.js';
import { lineage, pathInside, resolveTyped } from '../../node/disk/nativePaths.js';
import type { Context } from './context.js';
import type { RepositoryLocation } from './location.js';

const PATHS_CACHED_MAX = 1_000;

export class TypedPaths {
  /** A cache, because the lines of a batch repeat their arguments. */
  private readonly paths = new Map<string, string>();

  constructor(
    private readonly location: RepositoryLocation,
    private readonly context: Pick<Context, 'cwd'>,
  ) {}

  /** Throws `usage`. */
  path(argument: string): string {
    const known = this.paths.get(argument);
    if (known !== undefined) return known;
    if (argument === '') {
      // An empty path usually comes from an unset variable in a script, so it mustn't mean
      // everything.
      throw new WnError('usage', 'the path is empty', {
        safe: 'nothing was changed',
        hint: 'is a variable not set? For everything here, write .',
      });
    }
    const path = this.pathOrNull(argument);
    if (path === null) {
      throw new WnError('usage', `${argument} is outside the workspace`, {
        hint: `paths are below ${this.location.root}`,
      });
    }
    if (this.paths.size >= PATHS_CACHED_MAX) this.paths.clear();
    this.paths.set(argument, path);
    return path;
  }

  /** Undefined unless a command has taken this argument for a path. */
  known(argument: string): string | undefined {
    return this.paths.get(argument);
  }

  /**
   * Elsewhere in a Git checkout, a path may also begin at the checkout's top or at the workspace's.
   * But it must not name another file there, or `wn rm README.md` would hit the wrong one.
   */
  private pathOrNull(argument: string): string | null {
    const { root, seenFrom } = this.location;
    const absolute = resolve(this.context.cwd, argument);
    const inside = typedInside(root, absolute);
    if (inside !== null || seenFrom === undefined) return inside;
    const { top, folder } = seenFrom;
    const inCopy = typedInside(folder, absolute);
    if (inCopy !== null) return inCopy;
    if (absolute === top) return '';
    if (existsSync(resolveTyped(absolute))) return null;
    return typedInside(folder, resolve(top, argument)) ?? pathInside(root, resolve(root, argument));
  }
}

/** Like `pathInside`. The names that lead to `folder` may be typed in another form, too. */
function typedInside(folder: string, absolute: string): string | null {
  const inside = pathInside(folder, absolute);
  if (inside !== null || !mayHaveOtherSpelling(absolute)) return inside;
  const same = lineage(absolute).find((at) => pathInside(folder, resolveTyped(at)) === '');
  return same === undefined ? null : pathInside(same, absolute);
}
