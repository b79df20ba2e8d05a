/** Claims as a page shows them. */
import { hlcFromMs, showTime } from '../../core/model/hlc.js';
import { showId } from '../../core/model/ids.js';
import { key } from '../../repo/index/tables.js';
import { JOBS_FOLDER } from '../../jobs/model/job.js';
import type { Entry } from '../../repo/view.js';
import { isUnder } from '../../tree/paths/names.js';
import { readFields } from '../../tree/text/unclaimed.js';
import { claimOn } from '../../app/group/requests/claimsHere.js';
import type { Repository } from '../../app/workspace/repository.js';
import { author, titleOf } from './cardLine.js';
import type { Claim } from './types.js';

/** Null if nobody has claimed the file. */
export function claimShownOn(repository: Repository, entry: Entry): Claim | null {
  const { replica } = repository;
  const claim = claimOn(replica, entry.node);
  if (claim === null) return null;
  const fields = readFields(replica, entry.node, entry.path);
  return {
    id: showId(entry.node),
    path: entry.path,
    title: titleOf(replica, entry, fields),
    by: author(replica, claim.owner),
    yours: claim.owner === replica.device,
    until: showTime(hlcFromMs(claim.sinceMs + claim.leaseMs)),
  };
}

/** All claims on cards that this copy knows. The one that ends first comes first. */
export function claimsShown(repository: Repository): readonly Claim[] {
  const { tables, view } = repository.replica;
  const table = key.table('claim');
  return [...tables.prefix(table)]
    .flatMap(([at]) => {
      const entry = view.entryOf(at.slice(table.length));
      // A worker claims each job that it runs.
      const isCard = entry !== null && !isUnder(entry.path, [JOBS_FOLDER]);
      return isCard ? (claimShownOn(repository, entry) ?? []) : [];
    })
    .sort((a, b) => (a.until < b.until ? -1 : 1));
}
