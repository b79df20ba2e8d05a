/** Who is in a group, by passwd(5), group(5) and nsswitch.conf(5). */
import { existsSync } from 'node:fs';
import { readSystemFile } from './posix.js';

/** `unknown` only invents an account for a user id that has none. */
const LOCAL_SOURCES = ['', 'files', 'compat', 'unknown'];
/** systemd-homed keeps its users' groups in records of its own. */
const HOMED_SOCKET = '/run/systemd/userdb/io.systemd.Home';

/** See `FileRules.usersOfGroup`. */
export function usersOfGroup(gid: number, etc = '/etc'): readonly number[] | null {
  const sources = [
    ...readSystemFile(`${etc}/nsswitch.conf`).matchAll(/^(?:passwd|group):([^#\n]*)/gm),
  ].flatMap(([, line = '']) => line.replace(/\[.*?\]/g, ' ').split(/\s+/));
  const isLocal = (source: string): boolean =>
    LOCAL_SOURCES.includes(source) || (source === 'systemd' && !existsSync(HOMED_SOCKET));
  const [users, groups] = [readTable(`${etc}/passwd`), readTable(`${etc}/group`)];
  // With `compat`, a line that starts with + brings in the accounts of NIS.
  const hasNis = [...users, ...groups].some(([name]) => name?.startsWith('+'));
  if (hasNis || !sources.every(isLocal)) return null;
  const members = new Set(
    groups.flatMap(([, , id, names = '']) => (id === `${gid}` ? names.split(',') : [])),
  );
  return users
    .filter(([name = '', , , group]) => group === `${gid}` || members.has(name))
    .map(([, , uid]) => Number(uid));
}

function readTable(file: string): readonly (readonly string[])[] {
  return readSystemFile(file)
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => line.split(':'));
}
