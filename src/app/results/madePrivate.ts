/** The words for a stored file or folder that a commit has made private. */
import type { PathMadePrivate } from '../../tree/commit/madePrivate.js';

export interface WithMadePrivate {
  /** Stored paths that a commit of this copy has made private. Each is reported once. */
  readonly madePrivate?: readonly PathMadePrivate[];
}

export function madePrivateMessage(path: string): string {
  return `${path} has become private, so other users can’t read it on any device`;
}

export function madePrivateText({ path, hint }: PathMadePrivate): string {
  return `${madePrivateMessage(path)}; to take that back: ${hint}`;
}
