/** Shows the address of a remote to a person. */
import { parseAddressOfKind, showHostPort } from '../../app/remotes/connect/address.js';
import { endpointOf } from '../../app/remotes/endpoint.js';
import { tryOr } from '../../core/errors.js';
import type { Style } from '../output.js';

/** A plain screen leaves out the keys of the device and the workspace. */
export function addressText(url: string, { isPlain, folder }: Style): string {
  const endpoint = isPlain ? tryOr(null, () => endpointOf(url, '/')) : null;
  if (endpoint === null || (endpoint.device ?? endpoint.lan?.device ?? null) === null)
    return folder(url);
  const direct = parseAddressOfKind('wn', url, '/');
  return direct === null ? endpoint.description : showHostPort(direct);
}
