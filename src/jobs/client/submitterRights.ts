/** A compiled module reads and writes files in its submitter's name, so it has only those rights. */
import { whyRightMissing } from '../../caps/verdict.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { parentPath } from '../../tree/paths/names.js';

/** True if the device may read the file or folder at this path now. */
export function mayReadPath(replica: Replica, device: DeviceId | null, path: string): boolean {
  return hasRightAt(replica, device, 'read', path);
}

/** True if the device may replace the whole file at this path now, or create it. */
export function mayWritePath(replica: Replica, device: DeviceId | null, path: string): boolean {
  let known = path;
  while (known !== '' && replica.view.entry(known) === null) known = parentPath(known);
  const mayWrite = hasRightAt(replica, device, 'write', known);
  return mayWrite && (known === path || hasRightAt(replica, device, 'create', known));
}

export function mayDeletePath(replica: Replica, device: DeviceId | null, path: string): boolean {
  return hasRightAt(replica, device, 'delete', path);
}

function hasRightAt(
  { authority, view, root, ports }: Replica,
  device: DeviceId | null,
  right: 'read' | 'write' | 'create' | 'delete',
  path: string,
): boolean {
  const nodes = path === '' ? [root] : (view.entry(path)?.united ?? []);
  const caps = device === null ? [] : [...authority.actingCaps(device, ports.clock.wallMs())];
  return caps.some(({ cap }) => {
    // A right for some fields only doesn't limit reading.
    const judge = { cap: right === 'read' ? { ...cap, fields: null } : cap, scope: cap.scope };
    return nodes.some(
      (node) => whyRightMissing(right, authority.creationChainOf(node), judge) === null,
    );
  });
}
