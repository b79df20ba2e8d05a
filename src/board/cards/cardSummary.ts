/** Builds the short form of a card that a column shows, and lists the claims on cards. */
import type { Replica } from '../../repo/replica.js';
import type { Entry } from '../../repo/view.js';
import type { FieldValue } from '../../tree/fields/field.js';
import { baseName, isUnder } from '../../tree/paths/names.js';
import { deviceResult } from '../../app/results/authorship.js';
import type { ListedItem } from '../../app/results/listing.js';
import { claimOn } from '../../app/group/requests/claimsHere.js';
import { asJson } from './fieldInfo.js';
import type { Author, CardClaim, CardSummary } from './types.js';
import { hlcFromMs, showTime } from '../../core/model/hlc.js';
import { showId } from '../../core/model/ids.js';
import { key } from '../../repo/index/tables.js';
import { JOBS_FOLDER } from '../../jobs/model/job.js';
import { readFields } from '../../tree/text/unclaimed.js';
import type { Repository } from '../../app/workspace/repository.js';

const TITLE = 'title';
const HEADING = /^#{1,6}[ \t]+(.*?)[ \t#]*$/m;

/**
 * Leaves out `conflict` and `blocked`: they also depend on other files, so they can't be cached.
 */
export function summariseCard(replica: Replica, item: ListedItem): CardSummary {
  const { fields } = item;
  const claim = claimOn(replica, item.entry.node);
  const others = [...fields].filter(([name]) => name !== TITLE);
  return {
    id: item.id,
    path: item.path,
    title: titleOf(replica, item.entry, fields),
    fields: Object.fromEntries(others.map(([name, value]) => [name, asJson(value)])),
    ...(claim !== null && { claimedBy: author(replica, claim.owner) }),
  };
}

export function titleOf(
  { view }: Replica,
  { node, path }: Entry,
  fields: ReadonlyMap<string, FieldValue>,
): string {
  const title = fields.get(TITLE);
  if (typeof title === 'string' && title.trim() !== '') return title;
  const content = view.content(node);
  const heading = content.kind === 'text' ? HEADING.exec(content.text)?.[1] : undefined;
  return heading ? heading : baseName(path).replace(/\.\w+$/, '');
}

export function author(replica: Replica, id: string): Author {
  const { device, deviceName: name } = deviceResult(replica, id);
  return { device, name };
}

/** Null if nobody has claimed the file. */
export function cardClaim(repository: Repository, entry: Entry): CardClaim | null {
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
export function cardClaims(repository: Repository): readonly CardClaim[] {
  const { tables, view } = repository.replica;
  const table = key.table('claim');
  return [...tables.prefix(table)]
    .flatMap(([at]) => {
      const entry = view.entryOf(at.slice(table.length));
      // Workers claim the files of jobs, too, but those aren't cards.
      const isCard = entry !== null && !isUnder(entry.path, [JOBS_FOLDER]);
      return isCard ? (cardClaim(repository, entry) ?? []) : [];
    })
    .sort((a, b) => (a.until < b.until ? -1 : 1));
}
