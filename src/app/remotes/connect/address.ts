/**
 * Addresses of remotes: a folder, a host for `ssh`, a `wn serve --listen`, a device in the DHT or
 * behind a relay, members in the local network, or a storage. Rejects everything that `ssh` or the program behind
 * it could take for an option (CVE-2017-1000117). This check covers addresses from users, tickets
 * and configurations alike. `../endpoint.ts` says what each kind of remote can do.
 */
import { existsSync } from 'node:fs';
import { resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { WnError } from '../../../core/errors.js';
import { elsewhere, wn } from '../../../core/hints/commandLine.js';
import { commandName, unfinished } from '../../../core/hints/commandName.js';
import {
  parseDevice,
  parseId,
  showDevice,
  showId,
  type DeviceId,
  type WorkspaceId,
} from '../../../core/model/ids.js';
import { say } from '../../../core/phrase.js';
import type { HostPort } from '../../../node/net/tcp.js';
import type { StorageAddress } from '../../../node/storage/openFileStorage.js';
import { repositoryLocationAt } from '../../workspace/location.js';
import {
  parseAddressWithBranchPrefix,
  parseGitHttpAddress,
  isGitSshLocation,
  s3Address,
} from './storageAddress.js';
import {
  checkSshLocation,
  hasControlCharacters,
  parseSshLocation,
} from '../../../node/ssh/sshLocation.js';
import type { SshLocation } from '../../../node/ssh/sshArguments.js';
import type { RelayLocation } from '../../../node/relay/relaySocket.js';
import { SYSTEM } from '../../../node/system/current.js';
import { userHomeFolder } from '../../../node/home.js';
import { pathInside } from '../../../node/disk/nativePaths.js';

export interface PathAddress {
  readonly kind: 'path';
  readonly folder: string;
}

export interface SshAddress extends SshLocation {
  readonly kind: 'ssh';
}

export interface WnAddress extends HostPort {
  readonly kind: 'wn';
  /** The device that answers there. */
  readonly device: DeviceId;
  readonly workspace: WorkspaceId;
}

/** A device or an anchor that is found in the DHT. */
export interface DhtAddress {
  readonly kind: 'dht';
  readonly device: DeviceId;
  readonly workspace: WorkspaceId;
}

/** A device behind a relay. */
export interface RelayAddress extends RelayLocation {
  readonly kind: 'relay';
  readonly device: DeviceId;
  /** Null for the workspace of the current repository. */
  readonly workspace: WorkspaceId | null;
}

/** A member's device in the local network, or all members there. */
export interface LanAddress {
  readonly kind: 'mdns';
  /** Null for every member. */
  readonly device: DeviceId | null;
}

/** A device to which `wn up` on this machine is linked. Only wn itself makes these addresses. */
export interface UpLinkAddress {
  readonly kind: 'up';
  readonly device: DeviceId;
  /** The port on loopback at which this device's process takes commands. */
  readonly port: number;
}

/** A place that keeps files and runs no `wn`. */
export interface StorageRemoteAddress {
  readonly kind: 'storage';
  readonly storage: StorageAddress;
}

export type Address =
  | PathAddress
  | SshAddress
  | WnAddress
  | DhtAddress
  | RelayAddress
  | LanAddress
  | UpLinkAddress
  | StorageRemoteAddress;

/**
 * Matches an address that `ssh` could take for an option. The user can write a folder whose name
 * begins with a dash as `./-name`.
 */
const OPTION_LIKE = /^([^/\\]*@)?-/;
const WN_URL = /^wn:\/\/(z[1-9A-Za-z]+)@(\[[^\]/]*\]|[^:/[\]]*):(\d{1,5})\/([0-9A-Za-z]+)$/;
/** The key of a device always has 48 characters, so a secret needs no separator. */
const WN_URL_WITH_SECRET = /^(wn:\/\/z[1-9a-z]{47})([0-9a-z]{26})(?=[@/]|$)/i;
/** The length of an anchor's secret. An address has it as 26 characters of Base32. */
export const ANCHOR_SECRET_BYTES = 16;
const DHT_URL = /^wn:\/\/z[1-9a-z]+\/[0-9a-z]+$/i;
const RELAY_URL = /^wn\+relay(s|\+wss?)?:\/\/(\[[^\]/]*\]|[^:/[\]]*)(?::(\d{1,5}))?(?:\/(.*))?$/;
const RELAY_DEVICE = /^(?:did:key:)?(z[1-9A-Za-z]+)(?:\/([0-9A-Za-z]+))?$/;
const UP_LINK = /^wn\+up:(\d{1,5}):([0-9a-f]{64})$/;
const LAN = /^mdns:(z[1-9A-Za-z]+)?$/;

/** Throws `usage`. Resolves relative folders against `cwd`. */
export function parseAddress(typed: string, cwd: string): Address {
  const text = withoutAnchorSecret(typed);
  if (text === '' || OPTION_LIKE.test(text) || hasControlCharacters(text)) throw badAddress(text);
  const prefixed = parseAddressWithBranchPrefix(text, (url) => {
    const address = parseAddress(url, cwd);
    if (address.kind === 'path') return { kind: 'folder', folder: address.folder };
    return address.kind === 'storage' ? address.storage : null;
  });
  if (prefixed !== null) return { kind: 'storage', storage: prefixed };
  if (/^file:/i.test(text)) return fileAddress(text, cwd);
  if (DHT_URL.test(text)) return dhtAddress(text);
  if (/^wn:\/\//i.test(text)) return wnAddress(text, WN_URL.exec(`wn${text.slice(2)}`));
  if (/^wn\+relay(s|\+wss?)?:\/\//i.test(text)) return relayAddress(text);
  if (/^mdns:/i.test(text)) return lanAddress(text);
  const [, port, device] = UP_LINK.exec(text) ?? [];
  if (device) return { kind: 'up', port: Number(port), device };
  if (/^https?:\/\//i.test(text)) return { kind: 'storage', storage: parseGitHttpAddress(text) };
  if (/^s3:\/\//i.test(text)) return { kind: 'storage', storage: s3Address(text) };
  if (/^sftp:\/\//i.test(text)) {
    const place = sshLocation(text, `ssh${text.slice(4)}`);
    return { kind: 'storage', storage: { ...place, kind: 'sftp' } };
  }
  // Same rule as Git: a colon before the first slash marks a host.
  const colon = text.indexOf(':');
  const slash = text.search(/[/\\]/);
  const drive = SYSTEM.files.hasDriveLetters && /^[a-z]:/i.test(text);
  if (colon === -1 || drive || (slash !== -1 && slash < colon && !text.startsWith('['))) {
    return { kind: 'path', folder: resolve(cwd, text) };
  }
  const place = sshLocation(text);
  return isGitSshLocation(text, place)
    ? { kind: 'storage', storage: { ...place, kind: 'git-ssh', url: text } }
    : { ...place, kind: 'ssh' };
}

/** For callers that can use one kind only. Null for other kinds. Throws as `parseAddress` does. */
export function parseAddressOfKind<Kind extends Address['kind']>(
  kind: Kind,
  text: string,
  cwd: string,
): Extract<Address, { kind: Kind }> | null {
  const address = parseAddress(text, cwd);
  return address.kind === kind ? (address as Extract<Address, { kind: Kind }>) : null;
}

/** True for `wn://…`, the only kind of address that an anchor has. */
export function isWnUrl(text: string): boolean {
  return /^wn:\/\//i.test(text);
}

/**
 * An anchor without an owner prints a secret right after its key. Only the request to host a
 * workspace may use the secret. No address that is stored or passed on has it.
 */
export function anchorSecretIn(text: string): string | null {
  return WN_URL_WITH_SECRET.exec(text)?.[2] ?? null;
}

export function withoutAnchorSecret(text: string): string {
  return text.replace(WN_URL_WITH_SECRET, '$1');
}

/**
 * A folder with a workspace in it is a copy. Any other folder is a storage that another program
 * syncs to other machines. A missing folder counts as a copy if it was given as `file://`.
 */
function fileAddress(text: string, cwd: string): PathAddress | StorageRemoteAddress {
  const isUrl = /^file:\/\//i.test(text);
  const folder = isUrl
    ? partOf(text, () => fileURLToPath(`file${text.slice('file'.length)}`))
    : inHome(text.slice('file:'.length), cwd);
  const isCopy = repositoryLocationAt(folder) !== null || (isUrl && !existsSync(folder));
  return isCopy
    ? { kind: 'path', folder }
    : { kind: 'storage', storage: { kind: 'folder', folder } };
}

/** Throws `usage` if `parse` doesn't accept this part of the address. */
function partOf<T>(text: string, parse: () => T): T {
  try {
    return parse();
  } catch {
    throw badAddress(text);
  }
}

/** Resolves a path and expands `~`, which the shell doesn't do after `file:`. */
function inHome(path: string, cwd: string): string {
  if (path === '') throw badAddress('file:');
  const isInHome = path === '~' || path.startsWith('~/') || path.startsWith(`~${sep}`);
  return isInHome ? resolve(userHomeFolder(process.env), `.${path.slice(1)}`) : resolve(cwd, path);
}

/** Formats a `file:` address with `~` for the user's folder, so that it works on other machines. */
function showFolder(folder: string): string {
  const home = userHomeFolder(process.env);
  const inside = home === '/' ? null : pathInside(home, folder);
  return `file:${inside === null || inside === '' ? folder : `~/${inside}`}`;
}

function sshLocation(text: string, asSsh = text): SshLocation {
  const place = parseSshLocation(asSsh);
  if (place === null) throw badAddress(text);
  return place;
}

/** `wn://DEVICE@host:port/WORKSPACE`. The device's key is part of the address. */
function wnAddress(text: string, parts: RegExpExecArray | null): WnAddress {
  const [, device = '', host = '', port = '', workspace = ''] = parts ?? [];
  const { host: name } = checkedHost(text, host, port);
  return partOf(text, () => {
    const ids = { device: parseDevice(`did:key:${device}`), workspace: parseId(workspace) };
    return { kind: 'wn', host: name, port: Number(port), ...ids };
  });
}

/** `wn://DEVICE/WORKSPACE`, without a host. */
function dhtAddress(text: string): DhtAddress {
  const [device = '', workspace = ''] = text.slice('wn://'.length).split('/');
  return partOf(text, () => ({
    kind: 'dht',
    device: parseDevice(`did:key:${device}`),
    workspace: parseId(workspace),
  }));
}

export function showDhtAddress(device: DeviceId, workspace: WorkspaceId): string {
  return `wn://${showDevice(device).replace('did:key:', '')}/${showId(workspace)}`;
}

export function showWnAddress({ host, port, device, workspace }: WnAddress): string {
  const id = showDevice(device).replace('did:key:', '');
  return `wn://${id}@${showHostPort({ host, port })}/${showId(workspace)}`;
}

/**
 * Parses `wn+relay://host[:port]`. The other schemes are `wn+relays://` with TLS, `wn+relay+ws://`
 * and `wn+relay+wss://` in a WebSocket. Throws `usage`.
 */
export function parseRelayLocation(text: string): RelayLocation {
  const { place, rest } = relayParts(text);
  if (rest !== '') throw badAddress(text);
  return place;
}

function relayAddress(text: string): RelayAddress {
  const { place, rest } = relayParts(text);
  const [, device = '', workspace] = RELAY_DEVICE.exec(rest) ?? [];
  return partOf(text, () => ({
    kind: 'relay',
    ...place,
    device: parseDevice(`did:key:${device}`),
    workspace: workspace === undefined ? null : parseId(workspace),
  }));
}

function lanAddress(text: string): LanAddress {
  const parts = LAN.exec(text.replace(/^[^:]*/, lower));
  if (parts === null) throw badAddress(text);
  const [, device] = parts;
  return partOf(text, () => ({
    kind: 'mdns',
    device: device === undefined ? null : parseDevice(`did:key:${device}`),
  }));
}

export function showUpLinkAddress({ port, device }: UpLinkAddress): string {
  return `wn+up:${port}:${device}`;
}

/** True if the address means every member in the local network. */
export function meansAllLanMembers(text: string): boolean {
  return /^mdns:$/i.test(text);
}

export function showLanAddress(device: DeviceId): string {
  return `mdns:${showDevice(device).replace('did:key:', '')}`;
}

function relayParts(text: string): { readonly place: RelayLocation; readonly rest: string } {
  const [, way = '', host = '', given, rest = ''] =
    RELAY_URL.exec(text.replace(/^[^:]*/, lower)) ?? [];
  const tls = way.endsWith('s') && way !== '+ws';
  const webSocket = way.startsWith('+');
  const { host: name, port } = checkedHost(text, host, given);
  return { place: { tls, webSocket, host: name, port: port ?? (tls ? 443 : 80) }, rest };
}

const lower = (scheme: string): string => scheme.toLowerCase();

export function showRelayLocation({ tls, webSocket, host, port }: RelayLocation): string {
  const way = webSocket ? (tls ? '+wss' : '+ws') : tls ? 's' : '';
  return `wn+relay${way}://${showHostPort({ host, port })}`;
}

export function showRelayAddress(address: RelayAddress): string {
  const device = showDevice(address.device).replace('did:key:', '');
  const place = `${showRelayLocation(address)}/${device}`;
  return address.workspace === null ? place : `${place}/${showId(address.workspace)}`;
}

/** `host:port`, with brackets around an IPv6 address. */
export const showHostPort = ({ host, port }: HostPort): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;

function checkedHost(text: string, host: string, port: string | undefined): SshLocation {
  const place = checkSshLocation(undefined, host, port, '/');
  if (place === null) throw badAddress(text);
  return place;
}

/** The address as a configuration stores it, with an absolute path for a folder, and no secret. */
export function normaliseAddress(text: string, cwd: string): string {
  const address = parseAddress(text, cwd);
  if (address.kind === 'storage' && address.storage.kind === 'folder') {
    return showFolder(address.storage.folder);
  }
  return address.kind === 'path' ? address.folder : withoutAnchorSecret(text);
}

/** Turns the address that `wn anchor` prints into that of a workspace there, which has no secret. */
export function appendWorkspaceId(printed: string, workspace: WorkspaceId): string {
  const url = withoutAnchorSecret(printed);
  return /^wn:\/\/[^/]+\/?$/i.test(url) ? `${url.replace(/\/$/, '')}/${showId(workspace)}` : url;
}

/** A hint for anchors without a public name. */
export const ANCHOR_ADDRESS_HINT =
  'give an anchor the address that others can reach: --address HOST:PORT, or address in its anchor.json';

/**
 * True for `[::]` and `0.0.0.0`. Others can't call these, because they mean every address of a
 * machine.
 */
export function isWildcardAddress(url: string): boolean {
  return /^[^/]+:\/\/([^@/]*@)?(\[[0:.]+\]|[0.]+)(:\d+)?(\/|$)/.test(url);
}

/** Throws `usage` if others can't call this address. */
export function checkNotWildcardAddress(url: string): void {
  if (!isWildcardAddress(url)) return;
  throw new WnError('usage', `others can’t reach this address: ${url}`, {
    safe: 'nothing was changed',
    hint: `give the name or the IP address of the machine; ${ANCHOR_ADDRESS_HINT}`,
  });
}

/** A name for a new folder: the address's last part. */
export function defaultFolderName(address: Address): string {
  const path =
    address.kind === 'path' ? address.folder : address.kind === 'ssh' ? address.path : '';
  return path.split(/[/\\]/).findLast((part) => part !== '' && part !== '~') ?? 'workspace';
}

function badAddress(text: string): WnError {
  if (/^wn:\/\/z\w+@[^/]+:\d+\/?$/i.test(text)) {
    return new WnError('usage', `this address lacks /WORKSPACE-ID at its end: ${text}`, {
      hint: say`an anchor can host many workspaces; to see the whole address, run in a copy that syncs with it: ${elsewhere(wn('remote list'))}`,
    });
  }
  const hint = /^wn:/i.test(text)
    ? `copy the whole address that ${commandName('anchor')} or ${commandName('serve')} prints: wn://KEY@HOST:PORT`
    : say`give a folder, as /media/stick/notes, or a host: ssh://me@desk/~/notes, me@desk:notes; ${unfinished('remote add', { help: true })} lists all forms`;
  return new WnError('usage', `not an address that this wn can reach: ${text}`, { hint });
}
