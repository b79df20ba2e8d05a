/** Lists the devices of a workspace, and renames this one. */
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { lastWrites } from '../results/authorship.js';
import { isRunnerCap, isTicketCap, type SignedCap } from '../../caps/cap.js';
import { nonEmpty } from '../../core/collections.js';
import { showTime } from '../../core/model/hlc.js';
import { showId, type DeviceId } from '../../core/model/ids.js';
import { NAME_BYTES_MAX } from '../../core/limits.js';
import { utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import type { Repository } from '../workspace/repository.js';
import {
  compareKeys,
  sortedPage,
  type Page,
  type PageOptions,
  type SortKey,
} from '../results/paging.js';
import { rightResult, type RightResult } from '../results/capabilities.js';
import { matchesDevice } from '../results/deviceSearch.js';
import { memberNameOf, RECOVERY_KEY_NAME } from '../results/memberNames.js';
import { CapHolderLookup } from './holders.js';
import { VERSION } from '../../core/version.js';
import { loadPeerProgram } from '../../sync/about.js';
import { capsInForce } from './chains.js';
import { rightsOfKeys } from './otherRights.js';

export interface DeviceResult {
  readonly device: string;
  readonly name: string | null;
  /** As in `wn log`. */
  readonly member?: string | null;
  /** True for the device of this copy. */
  readonly self: boolean;
  /** Its widest right in force, else the one that ended last. Null if it never had one. */
  readonly right: RightResult | null;
  /** Its other rights in force, as in `wn member list`. Absent if it has none. */
  readonly moreRights?: readonly RightResult[];
  /** The device that granted that right. Null for the workspace's creator. */
  readonly by: string | null;
  readonly byName: string | null;
  readonly lastWriteAt: string | null;
  /** The capability of the ticket from which it has that right, if any. */
  readonly ticket: string | null;
  /** True if it joined with `wn join --as`. */
  readonly runner: boolean;
  /** Its version of wn, as of its last direct sync with this copy. Absent if unknown. */
  readonly version?: string;
  /** Set by `listDevicesByTicket`: the number of devices that this item stands for. */
  readonly count?: number;
}

/** For `voters`, see `rightsOfKeys`. */
type DeviceListOptions = PageOptions & { readonly voters?: readonly DeviceId[] };

/** Above this number, all devices of a ticket count as runners. */
const DEVICES_OF_TICKET_MAX = 8;

/** This device first, then by name. `text` is part of a name or of a key. */
export function listDevices(
  replica: Replica,
  options: DeviceListOptions,
  text = '',
): Page<DeviceResult> {
  const found = allDevices(replica, options).filter(({ device, name, member = null }) =>
    matchesDevice(text, { device, names: [name, member] }),
  );
  return sortedPage(found, keyOf, options);
}

/** Like `listDevices`, but the runner that wrote last stands for all runners of its ticket. */
export function listDevicesByTicket(
  replica: Replica,
  options: DeviceListOptions,
): Page<DeviceResult> {
  const groups = Map.groupBy(allDevices(replica, options), ({ self, ticket }) =>
    self ? null : ticket,
  );
  const shown = [...groups].flatMap(([ticket, devices]) => {
    const isMany = devices.length > DEVICES_OF_TICKET_MAX;
    const runners = devices.filter(({ runner }) => runner || isMany);
    if (ticket === null || runners.length < 2) return devices;
    // A runner that was revoked alone must not make the others look revoked.
    const rank = ({ right, lastWriteAt }: DeviceResult): SortKey => [
      right?.valid ? '1' : '0',
      lastWriteAt ?? '',
    ];
    const last = runners.reduce((a, b) => (compareKeys(rank(a), rank(b)) < 0 ? b : a));
    const others = devices.filter(({ runner }) => !runner && !isMany);
    return [...others, { ...last, count: runners.length }];
  });
  return sortedPage(shown, keyOf, options);
}

function allDevices(replica: Replica, { voters }: DeviceListOptions): readonly DeviceResult[] {
  const rightsOf = rightsOfKeys(replica, voters);
  const holders = new CapHolderLookup(replica);
  const written = lastWrites(replica);
  const devices = new Set([replica.device, ...written.keys(), ...replica.authority.allDevices()]);
  return [...devices]
    .filter((device) => holders.kindOf(device) === 'device')
    .map((device) => deviceResult(replica, holders, device, rightsOf(device), written.get(device)))
    .filter(({ self, name, right, lastWriteAt }) => self || name || right || lastWriteAt)
    .sort((a, b) => compareKeys(keyOf(a), keyOf(b)));
}

function keyOf({ self, name, device }: DeviceResult): SortKey {
  return [self ? '0' : '1', name ?? '\u{10ffff}', device];
}

function deviceResult(
  replica: Replica,
  holders: CapHolderLookup,
  device: DeviceId,
  [widest, ...more]: readonly SignedCap[],
  written: bigint | undefined,
): DeviceResult {
  const right = widest ?? null;
  const by = right === null ? null : holders.giverOf(right);
  const holder = holders.show(device);
  const member = memberNameOf(replica, device);
  const parent = right?.cap.prf == null ? null : replica.authority.signedCap(right.cap.prf);
  const version =
    device === replica.device ? VERSION : loadPeerProgram(replica.ports.storage, device);
  return {
    device: holder.device,
    name: holder.deviceName,
    ...(member !== undefined && { member }),
    self: device === replica.device,
    right: right && rightResult(replica, right),
    ...nonEmpty({ moreRights: more.map((each) => rightResult(replica, each)) }),
    by: by && holders.show(by).device,
    byName: by && holders.nameOf(by),
    lastWriteAt: written === undefined ? null : showTime(written),
    ticket: parent !== null && isTicketCap(parent.cap) ? showId(parent.id) : null,
    runner: right !== null && isRunnerCap(right.cap),
    ...(version !== null && { version }),
  };
}

export interface RenameDeviceResult {
  readonly device: string;
  readonly name: string;
  /** Its previous name. */
  readonly before: string | null;
}

/**
 * Renames this device in this workspace. Throws `invalid` for an invalid name, `exists` if another
 * device with a right has it, or `denied`.
 */
export async function renameDevice(
  { replica, own }: Repository,
  to: string,
): Promise<RenameDeviceResult> {
  const name = to.trim();
  checkDeviceName(name);
  const holders = new CapHolderLookup(replica);
  const holder = holders.show(replica.device);
  const renamed = { device: holder.device, name, before: holder.deviceName };
  if (name === holder.deviceName) return renamed;
  const isTaken = ({ cap }: SignedCap): boolean =>
    cap.aud !== replica.device && holders.nameOf(cap.aud) === name;
  if (capsInForce(replica).some(isTaken)) {
    throw new WnError('exists', `another device here is called ${name}`, {
      safe: 'nothing was changed',
      hint: say`take another name, or see whose it is: ${wn('device list')}`,
    });
  }
  const message = `rename device ${holder.deviceName ?? ''} to ${name}`;
  await own.change(message, (draft) => draft.add({ op: 'device', name }));
  return renamed;
}

/** Throws `invalid`. */
export function checkDeviceName(name: string): void {
  if (name === RECOVERY_KEY_NAME) {
    throw new WnError('invalid', `${name} is a reserved name`, {
      safe: 'nothing was changed',
      hint: 'take another name',
    });
  }
  const isShort = utf8(name).byteLength <= NAME_BYTES_MAX;
  if (name.trim() !== '' && isShort && !/\p{C}/u.test(name) && !name.startsWith('did:key:')) return;
  throw new WnError('invalid', `${JSON.stringify(name.slice(0, 40))} can’t be a device’s name`, {
    safe: 'nothing was changed',
    hint: `a name has 1 to ${NAME_BYTES_MAX} bytes, none of them control characters`,
  });
}
