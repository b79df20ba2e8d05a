/** Shows deletes and renames that other people's work undid. */
import type { TextOutput } from '../output.js';
import { authorName } from '../../app/results/authorship.js';
import type { OverriddenResult } from '../../app/results/overridden.js';

export function renderOverridden(
  all: readonly OverriddenResult[] | undefined,
  out: TextOutput,
): void {
  const { yellow } = out.style;
  for (const { path, kind, wanted, by, byName, hint } of (all ?? []).slice(0, SHOWN_MAX)) {
    const who = authorName(by, byName);
    if (kind === 'delete') {
      const isMoved = wanted !== path;
      const what = isMoved ? `${wanted} stays, as ${path}` : `${path} stays`;
      const did = isMoved ? 'moved' : 'changed';
      out.line`${yellow('!')} ${what}: ${who} ${did} it while you deleted it; to delete it anyway: ${hint}`;
    } else if (kind === 'move') {
      out.line`${yellow('!')} ${path}: ${who} moved it there, you to ${wanted}; to use your path instead: ${hint}`;
    } else {
      out.line`${yellow('!')} ${wanted}: ${who} made a file of that name, too; yours is ${path}; to rename it: ${hint}`;
    }
  }
  const more = (all?.length ?? 0) - SHOWN_MAX;
  if (more > 0) out.line`… and ${more} more: wn conflicts`;
}

const SHOWN_MAX = 10;
