/** Tells conflicts in code and settings, on which programs may act, from those in notes and pictures. */
import { memoize } from '../../core/collections.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import type { Replica } from '../../repo/replica.js';
import { committedSchema } from '../fields/committedSchema.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { renderNode } from '../text/renderFile.js';
import { listConflicts, type Conflict } from './conflicts.js';
import { isProgramContent } from '../text/programContent.js';

export function conflictsInProgramFiles(replica: Replica): readonly Conflict[] {
  const isProgram = memoize(Infinity, (node: NodeId) => isProgramFile(replica, node));
  return listConflicts(replica).filter(({ node }) => isProgram(node));
}

/** True for code and settings, also deleted ones, and for a folder that has some. */
export function isProgramFile(replica: Replica, node: NodeId): boolean {
  const { view } = replica;
  const [path, content] = [lastKnownPath(view, node), view.content(node)];
  if (content.kind === 'folder')
    return (view.children(path) ?? []).some((child) => isProgramFile(replica, child.node));
  if (content.kind === 'link') return true;
  const start = content.kind === 'text' ? content.text : firstPiece(replica, node, path);
  const isExecutable = view.attribute(node, ATTRIBUTE.executable) === true;
  return isProgramContent(path, start, { schema: committedSchema(replica), isExecutable });
}

/** The start of a file that doesn't merge, such as a lock file. Null if it isn't here. */
function firstPiece(replica: Replica, node: NodeId, path: string): Uint8Array | null {
  const shown = renderNode(replica, node, path);
  const [piece = null] = shown?.type === 'file' ? shown.pieces() : [];
  return piece;
}
