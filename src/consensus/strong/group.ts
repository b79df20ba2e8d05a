/**
 * Derives a workspace's consensus group from its genesis commit. `configuration.ts` has later
 * changes.
 */
import { rootCaps } from '../../caps/cap.js';
import { asArray, asBytes, decodeCanonical } from '../../core/encoding/canonical.js';
import { fromHex, toHex } from '../../core/bytes.js';
import { checkCommit, encodeHeader, type Commit } from '../../core/model/commit.js';
import { hashHex } from '../../core/model/crypto.js';
import { WnError } from '../../core/errors.js';
import { rootNode, type DeviceId, type WorkspaceId } from '../../core/model/ids.js';
import { loneVoterConfiguration } from './configuration.js';
import { RosterState } from './rosterState.js';
import type { Configuration, GenesisSettings, GroupIdentity, GroupId, Seat } from './types.js';

/** Throws `invalid` if the commit isn't a genesis commit. */
export function genesisOf(commit: Commit): GenesisSettings {
  const ops = checkCommit(commit).flatMap((group) => group?.ops ?? []);
  const genesis = ops.find((op) => op.op === 'genesis');
  if (commit.header.kind !== 'genesis' || genesis === undefined) {
    throw new WnError('invalid', 'not the first commit of a workspace');
  }
  return {
    ws: commit.id,
    creator: commit.header.dev,
    seat: commit.header.epoch,
    recovery: genesis.recovery,
    header: encodeHeader(commit.header),
  };
}

export function groupId(ws: WorkspaceId): GroupId {
  return hashHex('wn/strong/1', fromHex(ws));
}

export function groupFromGenesis({
  ws,
  creator,
  seat,
  recovery,
}: Omit<GenesisSettings, 'header'>): GroupIdentity {
  return {
    id: groupId(ws),
    ws,
    root: rootNode(ws),
    roots: rootCaps(ws, creator, recovery),
    first: firstConfiguration(creator, seat),
    roster: RosterState.empty,
  };
}

export function firstConfiguration(creator: DeviceId, seat: Seat): Configuration {
  return loneVoterConfiguration(0, { id: 1, device: creator, seat, address: '' });
}

/**
 * Returns workspace and founder from a genesis commit's header, whose hash is the workspace's id.
 * Throws `invalid`.
 */
export function founderOf(header: Uint8Array): Pick<GenesisSettings, 'ws' | 'creator' | 'seat'> {
  const parts = asArray(decodeCanonical(header), 'header of the genesis commit', 12);
  const [version, alg, ws, dev, epoch, seq] = parts;
  const isFirst = version === 1 && alg === 1 && seq === 0 && parts[10] === 2;
  if (!isFirst || asBytes(ws, 'workspace').byteLength > 0) {
    throw new WnError('invalid', 'not the header of a genesis commit');
  }
  return {
    ws: hashHex('wn/commit/1', header),
    creator: toHex(asBytes(dev, 'device', 32)),
    seat: toHex(asBytes(epoch, 'epoch', 8)),
  };
}
