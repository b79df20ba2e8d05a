/** Resolves the NAME of `--author`, so that it means the same in `wn log`, `wn undo` and `wn audit`. */
import { orNull, tryOr, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { frontierNow } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { memberBehind } from '../../repo/rights/api.js';

const NAMES_IN_HINT_MAX = 20;

/**
 * Like `devicesOfAuthor`. If nobody has exactly this name, it is a pattern, as in Git. That is only for
 * reading the history: a command that changes something mustn't hit more people than the user named.
 */
export function devicesMatchingAuthor(replica: Replica, name: string): ReadonlySet<DeviceId> {
  const exact = orNull(() => devicesOfAuthor(replica, name));
  if (exact !== null) return exact;
  const pattern = tryOr(null, () => new RegExp(name.replaceAll('\\|', '|'), 'i'));
  if (pattern === null) return devicesOfAuthor(replica, name);
  const matching = writers(replica).filter((device) =>
    [replica.authority.deviceOf(device).name, memberBehind(replica, device)?.name].some(
      (each) => each != null && pattern.test(each),
    ),
  );
  return matching.length > 0 && name !== '' ? new Set(matching) : devicesOfAuthor(replica, name);
}

function writers({ history, strong }: Replica): readonly DeviceId[] {
  const logs = [...frontierNow(history).keys()];
  return [...logs.map((log) => history.log(log)?.dev ?? ''), ...strong.history.authors()];
}

/**
 * The devices that a name stands for. A member's name comes first, since a device can take any name.
 * Otherwise they are all that have this name, or whose `did:key` begins with it.
 * `among` says whether devices count that have a right but no commit. Throws `not_found`.
 */
export function devicesOfAuthor(
  replica: Replica,
  name: string,
  among: 'writers' | 'all' = 'writers',
): ReadonlySet<DeviceId> {
  const { authority } = replica;
  const nameOf = (device: DeviceId): string =>
    authority.deviceOf(device).name ?? showDevice(device);
  const member = authority.roster.isStarted ? authority.roster.memberNamed(name) : null;
  const isMeant = (device: DeviceId): boolean =>
    member === null
      ? nameOf(device) === name ||
        (name.startsWith('did:key:') && showDevice(device).startsWith(name))
      : memberBehind(replica, device)?.number === member.number;
  const devices = [...writers(replica), ...(among === 'all' ? authority.allDevices() : [])];
  const meant = new Set(devices.filter(isMeant));
  if (meant.size > 0 || member !== null) return meant;
  const shown = devices.map((device) => memberBehind(replica, device)?.name ?? nameOf(device));
  const names = [...new Set(shown)].sort();
  const more = names.length - NAMES_IN_HINT_MAX;
  const rest = more > 0 ? say`, and ${more} more; see ${wn('device list')}` : '';
  const what = among === 'all' ? 'is known here' : 'has written here';
  throw new WnError('not_found', `no device named ${name} ${what}`, {
    hint: say`there are: ${names.slice(0, NAMES_IN_HINT_MAX).join(', ')}${rest}`,
  });
}
