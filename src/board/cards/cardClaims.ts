/** Reads who has claimed which card. */
import { showWallTime } from '../../core/model/hlc.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { JOBS_FOLDER } from '../../jobs/model/job.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { activeClaims, claimOn } from '../../app/group/requests/claimsHere.js';
import { authorText, deviceAndMember, type DeviceAndMember } from '../../app/results/authorship.js';
import type { Repository } from '../../app/workspace/repository.js';
import { summariseFile } from './fileSummary.js';
import type { Author, CardClaim } from './types.js';
import { isClaimedHere } from '../../app/claims/worktreeClaims.js';

export function toBoardAuthor(replica: Replica, id: string): Author {
  return authorOnBoard(deviceAndMember(replica, id));
}

export function authorOnBoard(author: DeviceAndMember): Author {
  const { device, deviceName, member } = author;
  return { device, name: member === undefined ? deviceName : authorText(author) };
}

/** Null if nobody has claimed the file. */
export function claimOnCard(repository: Repository, entry: ViewEntry): CardClaim | null {
  const { replica } = repository;
  const claim = claimOn(replica, entry.node);
  if (claim === null) return null;
  return {
    id: showId(entry.node),
    path: entry.path,
    title: summariseFile(replica, entry).title,
    by: toBoardAuthor(replica, claim.owner),
    yours: isClaimedHere(repository, entry.node, claim),
    until: showWallTime(claim.sinceMs + claim.leaseMs),
  };
}

/** The owner of each claim, by the claimed file. */
export function claimOwners(replica: Replica): ReadonlyMap<NodeId, Author> {
  const claims = [...activeClaims(replica)];
  return new Map(claims.map(({ node, claim }) => [node, toBoardAuthor(replica, claim.owner)]));
}

/** All claims on cards that this copy knows. The one that ends first comes first. */
export function listCardClaims(repository: Repository): readonly CardClaim[] {
  return [...activeClaims(repository.replica)]
    .flatMap(({ node }) => {
      const entry = repository.replica.view.entryOf(node);
      // Workers claim the files of jobs, too, but those aren't cards.
      const isCard = entry !== null && !matchesPathFilter(entry.path, [JOBS_FOLDER]);
      return isCard ? (claimOnCard(repository, entry) ?? []) : [];
    })
    .sort((a, b) => (a.until < b.until ? -1 : 1));
}
