/**
 * Refuses to write on a network drive. Whether a lock there excludes other machines depends on the
 * server, its lease and the mount options, which can't be proven from here. Among the processes of
 * one machine it always does, so the user can declare that this machine is the only writer.
 */
import { realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { unfinished } from '../../core/hints/commandName.js';
import { say } from '../../core/phrase.js';
import { SYSTEM } from '../system/current.js';
import { ignoringSystemErrors } from './faults.js';
import { pathInside } from './nativePaths.js';

export const READ_HERE = say`reading works from here; write in a copy on a disk of this machine (${unfinished('clone')}), and take changes along as files: ${unfinished('bundle')}, ${unfinished('unbundle')}`;

/** The folders where the user says that no other machine writes. Asked only on a network drive. */
type OwnFolders = () => readonly string[] | 'all';

let ownFolders: OwnFolders = () => [];

/** The declaration is about the machine, so it holds for the whole process. */
export function declareOnlyWriter(folders: OwnFolders): void {
  ownFolders = folders;
}

/** Throws `busy` if `path` is on a network drive where other machines may write. */
export function refuseNetworkDrive(path: string): void {
  const real = realpathSync.native(path);
  const kind = SYSTEM.files.networkFileSystem(real);
  if (kind === null) return;
  const declared = ownFolders();
  if (declared === 'all' || declared.some((folder) => pathInside(folder, real) !== null)) return;
  const drive = topOfDrive(real);
  const value = [...declared, drive].join(',');
  throw new WnError(
    'busy',
    `can’t write here: locks on a network drive (${kind}) are not reliable`,
    {
      hint: say`${READ_HERE}; or, if no other machine runs wn in ${drive}, say so: ${wn('config', ['disk.onlyWriter', value])} (for a service or container: WN_ONLY_WRITER=1)`,
      details: { reason: 'network_file_system', fileSystem: kind },
    },
  );
}

function topOfDrive(path: string): string {
  const above = dirname(path);
  const kind = above === path ? null : ignoringSystemErrors(() => kindAt(above));
  return kind === kindAt(path) ? topOfDrive(above) : path;
}

const kindAt = (path: string): string | null => SYSTEM.files.networkFileSystem(path);
