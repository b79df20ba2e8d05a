/** Answers a job's reads, in an anchor or in the job's temporary copy. */
import { posix } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { committedSchema } from '../../tree/fields/committedSchema.js';
import { entryThroughRenames } from '../../tree/paths/followRenames.js';
import { renderNode, type RenderedFile } from '../../tree/text/renderFile.js';
import { worknodeResult, type WorknodeResult } from '../results/worknode.js';
import { entryByKey } from '../../repo/spelling.js';

/** Converts an argument to a path in the workspace. The current folder plays no part. Throws `usage`. */
export function pathFromTop(argument: string): string {
  if (argument === '') {
    throw new WnError('usage', 'the path is empty', {
      safe: 'nothing was changed',
      hint: 'is a variable not set?',
    });
  }
  const path = posix.normalize(argument).replace(/\/$/, '');
  if (!/^(?:$|\/|\.\.(?:\/|$))/.test(path)) return path === '.' ? '' : path;
  throw new WnError('usage', `${argument} is outside the workspace`, {
    safe: 'nothing was changed',
    hint: 'with --ticket, a path begins at the top of the workspace',
  });
}

interface PathAtRevision {
  readonly path: string;
  /** The revision of the state that is read. Null for the present files. */
  readonly at: string | null;
}

/** Throws `not_found`. */
export function nodeForRunner(state: FoldedState, path: string, at: string | null = null): NodeId {
  const { view } = state;
  const node =
    path === '' ? view.root : (entryByKey(view, path) ?? entryThroughRenames(state, path))?.node;
  if (node !== undefined) return node;
  const message =
    at === null ? `nothing at ${path} in this workspace` : `nothing was at ${path} in ${at}`;
  throw new WnError('not_found', message, {
    hint: 'with --ticket, a path begins at the top of the workspace; a new file is known once it is synced',
  });
}

export function showForRunner(
  replica: Replica,
  state: FoldedState,
  { path, at }: PathAtRevision,
): WorknodeResult {
  return worknodeResult(replica, state, nodeForRunner(state, path, at), committedSchema(replica));
}

/** Of a symlink, gives the target. Throws `not_found`. */
export function fileForRunner(
  state: FoldedState,
  { path, at }: PathAtRevision,
): Pick<RenderedFile, 'hash' | 'size' | 'pieces'> {
  const node = nodeForRunner(state, path, at);
  const shown = path === '' ? null : renderNode(state, node, state.view.pathOf(node) ?? path);
  if (shown?.type === 'file') return shown;
  if (shown?.type === 'symlink') {
    const target = utf8(shown.target);
    return { hash: shown.hash, size: target.byteLength, pieces: () => [target] };
  }
  throw new WnError('not_found', `not a file, or not all of it is there: ${path || '.'}`, {
    hint: `${commandName('show')} without --raw says what is there; the device that added a file sends its content with ${commandName('sync')}`,
    details: state.view.blobOf(node) === null ? {} : { missing: true },
  });
}
