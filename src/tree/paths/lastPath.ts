/**
 * Gives every worknode a path, even a hidden one: the path where it shows, or where it was placed
 * last. The path is only for messages; nothing can be opened there.
 */
import type { NodeId } from '../../core/model/ids.js';
import { CREATION_CHAIN_IDS_MAX } from '../../core/limits.js';
import type { View } from '../../repo/view.js';
import { joinPath } from './names.js';

/**
 * Starts the path with `?` if a folder is unknown, for example because its create op isn't here.
 */
export function lastKnownPath(view: View, node: NodeId): string {
  const names: string[] = [];
  for (let at = node; names.length < CREATION_CHAIN_IDS_MAX;) {
    const shown = view.pathOf(at);
    if (shown !== null) return names.reduceRight((path, name) => joinPath(path, name), shown);
    const { placed } = view.record(at);
    if (placed === null) break;
    names.push(placed.name);
    at = placed.parent;
  }
  return ['?', ...names.reverse()].join('/');
}
