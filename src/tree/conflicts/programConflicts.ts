/** Tells conflicts in code and settings, on which programs may act, from those in notes and pictures. */
import { memoize } from '../../core/collections.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { listConflicts, type Conflict } from './conflicts.js';
import { isProgramFile } from '../text/programContent.js';

export function conflictsInProgramFiles(replica: Replica): readonly Conflict[] {
  const isProgram = memoize(Infinity, (node: NodeId) => isProgramFile(replica, node));
  return listConflicts(replica).filter(({ node }) => isProgram(node));
}
