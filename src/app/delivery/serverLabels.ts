/** What rows, messages and `wn tag --forget` call a server. */
import { toHex, utf8 } from '../../core/bytes.js';
import { hash } from '../../core/model/crypto.js';
import { deviceNameOrShortKey, type DeviceIdAndName } from '../results/authorship.js';

type NamedServer = DeviceIdAndName & { readonly place?: string };

export function serverName({ device, deviceName }: NamedServer): string {
  return deviceNameOrShortKey(device, deviceName);
}

/** Clones share the device, and a machine that is set up again may keep its name and place. */
export function serverNameWithId(server: NamedServer): string {
  const id = hash('wn/report-place/1', utf8(`${server.device} ${server.place}`));
  return `${serverName(server)}@${toHex(id).slice(0, 8)}`;
}

/** Only namesakes get an id. */
export function labelsAmong(servers: readonly NamedServer[]): (server: NamedServer) => string {
  const byName = Map.groupBy(servers, serverName);
  return (server) =>
    byName.get(serverName(server))?.length === 1 ? serverName(server) : serverNameWithId(server);
}
