/** Answers a job's reads, in an anchor or in the job's temporary copy. */
import { posix } from 'node:path';
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { committedSchema } from '../../tree/fields/committedSchema.js';
import { renderNode, type RenderedFile } from '../../tree/text/renderFile.js';
import { worknodeResult, type WorknodeResult } from '../results/worknode.js';

/** Converts an argument to a path in the workspace. The current folder plays no part. Throws `usage`. */
export function pathFromTop(argument: string): string {
  if (argument === '') {
    throw new WnError('usage', 'the path is empty', {
      hint: 'nothing was changed; is a variable not set?',
    });
  }
  const path = posix.normalize(argument).replace(/\/$/, '');
  if (!/^(?:$|\/|\.\.(?:\/|$))/.test(path)) return path === '.' ? '' : path;
  throw new WnError('usage', `${argument} is outside the workspace`, {
    hint: 'nothing was changed; with --ticket, a path begins at the top of the workspace',
  });
}

/** Throws `not_found`. */
export function nodeForRunner({ view, root }: Replica, path: string): NodeId {
  const node = path === '' ? root : view.entry(path)?.node;
  if (node !== undefined) return node;
  throw new WnError('not_found', `nothing at ${path} in this workspace`, {
    hint: 'with --ticket, a path begins at the top of the workspace; a new file is known once it is synced',
  });
}

export function showForRunner(replica: Replica, path: string): WorknodeResult {
  return worknodeResult(replica, replica, nodeForRunner(replica, path), committedSchema(replica));
}

/** Throws `not_found`. */
export function fileForRunner(replica: Replica, path: string): RenderedFile {
  const node = nodeForRunner(replica, path);
  const shown = path === '' ? null : renderNode(replica, node, path);
  if (shown?.type === 'file') return shown;
  throw new WnError('not_found', `not a file, or not all of it is there: ${path || '.'}`, {
    hint: 'wn show without --raw says what is there; the device that added a file sends its content with wn sync',
    details: replica.view.blobOf(node) === null ? {} : { missing: true },
  });
}
