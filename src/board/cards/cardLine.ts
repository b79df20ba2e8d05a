/** A file as a card in a column. */
import type { Replica } from '../../repo/replica.js';
import type { Entry } from '../../repo/view.js';
import type { FieldValue } from '../../tree/fields/field.js';
import { baseName } from '../../tree/paths/names.js';
import { deviceShown } from '../../app/results/authorship.js';
import type { ListedItem } from '../../app/results/listing.js';
import { claimOn } from '../../app/group/requests/claimsHere.js';
import { asJson } from './fieldInfo.js';
import type { Author, CardLine } from './types.js';

const TITLE = 'title';
const HEADING = /^#{1,6}[ \t]+(.*?)[ \t#]*$/m;

/** Without `conflict` and `blocked`, which depend on other files, too. */
export function cardLine(replica: Replica, item: ListedItem): CardLine {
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
  const { device, deviceName: name } = deviceShown(replica, id);
  return { device, name };
}
