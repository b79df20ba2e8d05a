/**
 * Reads an anchor's configuration: `anchor.json` in its root, at the start and on SIGHUP. Every
 * property is optional. An unknown one makes the whole file invalid, because a misspelt limit would
 * silently not apply.
 */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { orNull, WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { parseDevice, parseId, type DeviceId, type WorkspaceId } from '../../core/model/ids.js';
import { parseSshPublicKey } from '../../node/sshPublicKey.js';
import { decodeStrictly } from '../../core/text/encodings.js';
import {
  ANCHOR_BYTES_BURST,
  ANCHOR_BYTES_PER_SECOND,
  ANCHOR_CONFIG_BYTES_MAX,
  ANCHOR_DEVICES_MAX,
  ANCHOR_SIGNATURES_BURST,
  ANCHOR_SIGNATURES_PER_SECOND,
  ANCHOR_SIGNATURES_CPU_SHARE,
} from '../../core/limits.js';
import { signerFromSeed, verify } from '../../core/model/crypto.js';
import type { Clock } from '../../core/ports.js';
import {
  DEFAULT_CONNECTION_LIMITS,
  type ConnectionLimits,
} from '../../node/net/connectionTable.js';
import type { Rate } from '../../sync/tokenBucket.js';
import { parseSize } from '../../core/text/sizes.js';

export interface AnchorConfig {
  /** The public `HOST:PORT`, if it differs from the one that the anchor listens on. */
  readonly address: string | null;
  readonly bounds: ConnectionLimits;
  readonly bytes: Rate;
  readonly signatures: Rate;
  /** Devices that are always refused, whatever rights they have. */
  readonly refuse: ReadonlySet<DeviceId>;
  /**
   * Devices that may ask the anchor to host a new workspace. If null, only the first device that
   * sent the anchor's secret may.
   */
  readonly owners: ReadonlySet<DeviceId> | null;
  /** The most bytes for each workspace that `quotas` doesn't name. */
  readonly quota: number | null;
  readonly quotas: ReadonlyMap<WorkspaceId, number>;
}

export function quotaOf({ quota, quotas }: AnchorConfig, workspace: WorkspaceId): number | null {
  return quotas.get(workspace) ?? quota;
}

export const CONFIG_FILE = 'anchor.json';

const WORKSPACE_ID_HEX_CHARS = 64;

const NUMBERS = {
  connections: DEFAULT_CONNECTION_LIMITS.all,
  connectionsPerAddress: DEFAULT_CONNECTION_LIMITS.perAddress,
  connectionsUnproven: DEFAULT_CONNECTION_LIMITS.unproven,
  bytesPerSecond: ANCHOR_BYTES_PER_SECOND,
  signaturesPerSecond: ANCHOR_SIGNATURES_PER_SECOND,
} as const;

type Numbers = Record<keyof typeof NUMBERS, number>;

/** Throws `usage`. */
export function readAnchorConfig(root: string, clock: Clock): AnchorConfig {
  const file = join(root, CONFIG_FILE);
  const numbers: Numbers = {
    ...NUMBERS,
    signaturesPerSecond: (affordable ??= signatureRate(clock)),
  };
  let address: string | null = null;
  let refuse: ReadonlySet<DeviceId> = new Set();
  let owners: ReadonlySet<DeviceId> | null = null;
  let quota: number | null = null;
  let quotas: AnchorConfig['quotas'] = new Map();
  for (const [name, value] of Object.entries(readObject(file))) {
    if (Object.hasOwn(NUMBERS, name)) numbers[name as keyof Numbers] = positive(file, name, value);
    else if (name === 'address') address = hostAndPort(file, value);
    else if (name === 'refuse') refuse = devices(file, name, value);
    else if (name === 'owners') owners = devices(file, name, value);
    else if (name === 'quota') quota = size(file, name, value);
    else if (name === 'quotas') quotas = sizesByWorkspace(file, value);
    else throw bad(file, `${name} is not a setting`);
  }
  const { connections, connectionsPerAddress, connectionsUnproven } = numbers;
  const { bytesPerSecond, signaturesPerSecond } = numbers;
  return {
    address,
    bounds: { all: connections, perAddress: connectionsPerAddress, unproven: connectionsUnproven },
    bytes: { perSecond: bytesPerSecond, burst: Math.max(bytesPerSecond, ANCHOR_BYTES_BURST) },
    signatures: {
      perSecond: signaturesPerSecond,
      burst: Math.max(signaturesPerSecond, ANCHOR_SIGNATURES_BURST),
    },
    refuse,
    owners,
    quota,
    quotas,
  };
}

let affordable: number | undefined;

/**
 * Measures the default limit of signature checks per second and device. It is lower on a slow
 * machine, which one device could otherwise keep busy.
 */
function signatureRate(clock: Clock): number {
  const [signer, message] = [signerFromSeed(new Uint8Array(32)), new Uint8Array(32)];
  const signature = signer.sign(message);
  const times = Array.from({ length: 16 }, () => {
    const startMs = clock.monotonicMs();
    verify(signer.publicKey, message, signature);
    return clock.monotonicMs() - startMs;
  });
  // Uses the fastest sample, which other processes have disturbed least.
  const perSecond = (1_000 * ANCHOR_SIGNATURES_CPU_SHARE) / Math.min(...times);
  return Math.min(ANCHOR_SIGNATURES_PER_SECOND, Math.ceil(perSecond));
}

function readObject(file: string): object {
  const size = statSync(file, { throwIfNoEntry: false })?.size;
  if (size === undefined) return {};
  if (size > ANCHOR_CONFIG_BYTES_MAX) throw bad(file, 'it is too long');
  try {
    const value: unknown = JSON.parse(decodeStrictly(readFileSync(file), file));
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value;
  } catch (error) {
    if (error instanceof WnError) throw error;
    throw bad(file, error instanceof Error ? error.message : 'it is no JSON');
  }
  throw bad(file, 'it is no JSON object');
}

function positive(file: string, name: string, value: unknown): number {
  if (Number.isSafeInteger(value) && Number(value) > 0) return Number(value);
  throw bad(file, `${name} is no whole number above 0`);
}

function size(file: string, name: string, value: unknown): number {
  const bytes = typeof value === 'string' ? parseSize(value) : value;
  if (Number.isSafeInteger(bytes) && Number(bytes) > 0) return Number(bytes);
  throw bad(file, `${name} is no size above 0, such as "5GB"`);
}

function sizesByWorkspace(file: string, value: unknown): AnchorConfig['quotas'] {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw bad(file, 'quotas is no object, such as {"WORKSPACE": "20GB"}');
  const entries = Object.entries(value).map(([id, bytes]) => {
    const workspace = orNull(() => parseId(id));
    if (workspace?.length !== WORKSPACE_ID_HEX_CHARS)
      throw bad(
        file,
        `${id} in quotas is no whole id of a workspace, as ${commandName('anchor list')} prints it`,
      );
    return [workspace, size(file, `the quota of ${id}`, bytes)] as const;
  });
  return new Map(entries);
}

export function isHostAndPort(text: string): boolean {
  return /^(\[[0-9a-fA-F:.]+\]|[\w.-]+):\d{1,5}$/.test(text);
}

function hostAndPort(file: string, value: unknown): string {
  if (typeof value === 'string' && isHostAndPort(value)) return value;
  throw bad(file, 'address is no HOST:PORT');
}

function devices(file: string, name: string, value: unknown): ReadonlySet<DeviceId> {
  const fault = `${name} is no list of devices (did:key:… or ssh-ed25519 …)`;
  if (!Array.isArray(value) || value.length > ANCHOR_DEVICES_MAX) throw bad(file, fault);
  try {
    return new Set(
      value.map(String).map((key) => parseSshPublicKey(key)?.device ?? parseDevice(key)),
    );
  } catch {
    throw bad(file, fault);
  }
}

function bad(file: string, why: string): WnError {
  return new WnError('usage', `${file} can’t be used: ${why}`, {
    hint: `it can hold: address, owners, quota, quotas, refuse, ${Object.keys(NUMBERS).join(', ')}`,
  });
}
