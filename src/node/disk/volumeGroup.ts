/**
 * Kubernetes gives all files of a volume to the pod's `fsGroup`: it lets that group read them, and
 * sets the setgid bit of the folders. It may do so at each start, and a secret is always like that,
 * owned by root and read-only. Such a group is only a way to give the files to the pod's user.
 */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { SYSTEM } from '../system/current.js';
import { ignoringSystemErrors } from './faults.js';

const SETGID = 0o2000;
const GROUP_BITS = 0o070;
const WORLD_BITS = 0o007;
const SUPERUSER = 0;

/** Whether `path` is open only to the group of its volume, and no other user is in that group. */
export function isOpenOnlyToVolumeGroup(path: string, stat: fs.Stats): boolean {
  if ((stat.mode & WORLD_BITS) !== 0) return false;
  const user = process.geteuid?.();
  const isMember = process.getgroups?.().includes(stat.gid) === true;
  // A secret that is mounted as a single file has no folder of its volume around it.
  const isSecret = stat.uid === SUPERUSER && user !== SUPERUSER && isMember;
  if (!isSecret && !hasGroupOfFolder(path, stat)) return false;
  // In a pod, the accounts of the image are only names: the pod's settings say who runs.
  if (isMember && process.env['KUBERNETES_SERVICE_HOST'] !== undefined) return true;
  const users = SYSTEM.files.usersOfGroup(stat.gid);
  return users !== null && users.every((uid) => [SUPERUSER, user, stat.uid].includes(uid));
}

function hasGroupOfFolder(path: string, stat: fs.Stats): boolean {
  const folder = stat.isDirectory() ? stat : fs.statSync(dirname(fs.realpathSync(path)));
  return (folder.mode & SETGID) !== 0 && folder.gid === stat.gid;
}

/** Takes the group's rights away, since the host or another pod may have users in that group. */
export function closeToGroupIfOwner(path: string, stat: fs.Stats): void {
  if (stat.uid !== process.geteuid?.()) return;
  // Fails if the volume is read-only.
  ignoringSystemErrors(() => fs.chmodSync(path, stat.mode & 0o7777 & ~GROUP_BITS));
}
