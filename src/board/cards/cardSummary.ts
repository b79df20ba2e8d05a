/** Builds the short form of a card that a column shows, and lists the claims on cards. */
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import type { FieldValue } from '../../tree/fields/field.js';
import { baseName, matchesPathFilter } from '../../tree/paths/names.js';
import { deviceIdAndName } from '../../app/results/authorship.js';
import type { QueryableFile } from '../../app/results/listing.js';
import { claimOn } from '../../app/group/requests/claimsHere.js';
import { fieldValueAsJson } from './fieldInfo.js';
import type { Author, CardClaim, CardSummary } from './types.js';
import { hlcFromMs, showTime } from '../../core/model/hlc.js';
import { showId } from '../../core/model/ids.js';
import { key } from '../../repo/index/tables.js';
import { JOBS_FOLDER } from '../../jobs/model/job.js';
import { readFields } from '../../tree/text/readFields.js';
import type { Repository } from '../../app/workspace/repository.js';

const TITLE = 'title';
const HEADING = /^#{1,6}[ \t]+(.*?)[ \t#]*$/m;

/**
 * Leaves out `conflict` and `blocked`: they also depend on other files, so they can't be cached.
 */
export function summariseCard(replica: Replica, item: QueryableFile): CardSummary {
  const { fields } = item;
  const claim = claimOn(replica, item.entry.node);
  const others = [...fields].filter(([name]) => name !== TITLE);
  return {
    id: item.id,
    path: item.path,
    title: cardTitle(replica, item.entry, fields),
    fields: Object.fromEntries(others.map(([name, value]) => [name, fieldValueAsJson(value)])),
    ...(claim !== null && { claimedBy: toBoardAuthor(replica, claim.owner) }),
  };
}

export function cardTitle(
  { view }: Replica,
  { node, path }: ViewEntry,
  fields: ReadonlyMap<string, FieldValue>,
): string {
  const title = fields.get(TITLE);
  if (typeof title === 'string' && title.trim() !== '') return title;
  const content = view.content(node);
  const heading = content.kind === 'text' ? HEADING.exec(content.text)?.[1] : undefined;
  return heading ? heading : baseName(path).replace(/\.\w+$/, '');
}

export function toBoardAuthor(replica: Replica, id: string): Author {
  const { device, deviceName: name } = deviceIdAndName(replica, id);
  return { device, name };
}

/** Null if nobody has claimed the file. */
export function claimOnCard(repository: Repository, entry: ViewEntry): CardClaim | null {
  const { replica } = repository;
  const claim = claimOn(replica, entry.node);
  if (claim === null) return null;
  const fields = readFields(replica, entry.node, entry.path);
  return {
    id: showId(entry.node),
    path: entry.path,
    title: cardTitle(replica, entry, fields),
    by: toBoardAuthor(replica, claim.owner),
    yours: claim.owner === replica.device,
    until: showTime(hlcFromMs(claim.sinceMs + claim.leaseMs)),
  };
}

/** All claims on cards that this copy knows. The one that ends first comes first. */
export function listCardClaims(repository: Repository): readonly CardClaim[] {
  const { tables, view } = repository.replica;
  const table = key.table('claim');
  return [...tables.prefix(table)]
    .flatMap(([at]) => {
      const entry = view.entryOf(at.slice(table.length));
      // Workers claim the files of jobs, too, but those aren't cards.
      const isCard = entry !== null && !matchesPathFilter(entry.path, [JOBS_FOLDER]);
      return isCard ? (claimOnCard(repository, entry) ?? []) : [];
    })
    .sort((a, b) => (a.until < b.until ? -1 : 1));
}
