/** A summary of the group from local data. Asks no other member and writes nothing. */
import { PENDING_REQUESTS_FOLDER } from '../../consensus/limits.js';
import { CONFIGURATION_CODEC, membersOf } from '../../consensus/strong/configuration.js';
import type { Configuration } from '../../consensus/strong/types.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { hasRightToVote, membersWithoutVoteRight } from './membership.js';
import { pendingRequests } from './pendingRequests.js';
import { openLedger } from '../workspace/ledger.js';
import { decodeCanonical } from '../../core/encoding/canonical.js';

export interface GroupSummary {
  /** The last entry of the strong log that this copy has applied. */
  readonly commit: number;
  readonly voters: number;
  /** The number of voters that may fail while strong commits still work. */
  readonly spare: number;
  /**
   * Voters (`did:key:…`) whose right has ended. Absent if there are none.
   */
  readonly rightless?: readonly string[];
}

/** The number of requests that may still be accepted. */
export async function countPendingRequests({ ports }: Replica): Promise<number> {
  // Most copies have none. For them, the code that reads requests isn't even loaded.
  if ((await ports.storage.list(PENDING_REQUESTS_FOLDER)).length === 0) return 0;
  return (await pendingRequests(ports.storage)).length;
}

/** Asks the index first, because opening a long ledger would take most of a command's time. */
async function foldedConfiguration(replica: Replica): Promise<Configuration> {
  const encoded = replica.strong.configuration;
  return encoded === null
    ? (await openLedger(replica)).state.configuration
    : CONFIGURATION_CODEC.decode(decodeCanonical(encoded));
}

/** The devices in the group that have the right to vote. Empty without a strong log. */
export async function votingDevices(replica: Replica): Promise<readonly DeviceId[]> {
  if (replica.strong.index === 0) return [];
  return membersOf(await foldedConfiguration(replica))
    .map(({ device }) => device)
    .filter((device) => hasRightToVote(replica, device));
}

/** Null until the workspace's history has arrived. */
export async function localGroupSummary(replica: Replica): Promise<GroupSummary | null> {
  if (replica.history.find(replica.ws) === null) return null;
  // Most workspaces have no strong log. For them, its code isn't even loaded.
  if (replica.strong.index === 0) return { commit: 0, voters: 1, spare: 0 };
  const configuration = await foldedConfiguration(replica);
  const voters = configuration.voters.length;
  const rightless = membersWithoutVoteRight(replica, configuration);
  return {
    commit: replica.strong.index,
    voters,
    spare: Math.floor((voters - 1) / 2),
    ...(rightless.length > 0 && { rightless: rightless.map(({ device }) => showDevice(device)) }),
  };
}
