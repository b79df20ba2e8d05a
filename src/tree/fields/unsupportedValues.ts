/**
 * Handles values in front matter that no field can hold: a template's `{{date}}`, anchors, aliases,
 * tags. Fields are never rendered over them, so `wn set` first removes such a value from the text.
 * If that isn't safe, it throws `invalid` and changes nothing.
 */
import { visit } from 'yaml';
import { WnError } from '../../core/errors.js';
import {
  closingDotsLine,
  strayListItemOffset,
  parseFrontMatter,
  type FrontMatterEntry,
} from './frontMatter.js';
import type { Assignment } from './assignments.js';
import { parseYaml } from './yaml.js';
import type { FieldEdits } from './field.js';

/**
 * The keys whose values no field can hold. Throws `invalid` if the front matter isn't YAML or ends
 * with `...`, since `wn` can't add fields to it.
 */
export function keysWithUnsupportedValues(path: string, docText: string): ReadonlySet<string> {
  const matter = parseFrontMatter(docText);
  if (!matter.ok) return new Set();
  const dots = matter.block === null ? closingDotsLine(docText) : null;
  if (dots !== null) {
    throw new WnError('invalid', `${path}: its front matter ends with \`...\``, {
      safe: 'nothing was changed',
      hint: `write --- in line ${dots}, and commit that first`,
    });
  }
  if (matter.foreign === undefined) {
    return new Set(
      matter.entries.filter((entry) => isUnread(docText, entry)).map(({ key }) => key),
    );
  }
  throw new WnError('invalid', `${path} has its front matter in ${matter.foreign}, not in YAML`, {
    safe: 'nothing was changed',
    hint: 'write its front matter in YAML, between lines of ---, and commit that first',
  });
}

/**
 * Throws `invalid` for `+=`, `-=`, `++` or `--` on a value that no field can hold. In a strong
 * commit it refuses `=` too, since removing the old value is a text edit.
 */
export function refuseUnsupportedValues(
  docText: string,
  assignments: readonly Assignment[],
  isStrong: boolean,
): void {
  for (const { key, operator } of assignments) {
    const entry = operator === '=' && !isStrong ? undefined : unreadEntry(docText, key);
    if (entry === undefined) continue;
    const spelled = docText.slice(...entry.slot).trim();
    const way = isStrong
      ? 'first remove it from the file, and commit that'
      : `to replace it: ${key}=V`;
    throw refusal(key, `the file has ${spelled} there`, way);
  }
}

/**
 * Removes values that no field can hold from the document: only the value if its key is set, the
 * whole line if its key is unset.
 */
export function withoutUnsupportedValues(docText: string, { set, unset }: FieldEdits): string {
  let text = docText;
  for (const key of set.keys()) text = without(text, key, 'slot');
  for (const key of unset) text = without(text, key, 'lineRange');
  return text;
}

function without(text: string, key: string, part: 'slot' | 'lineRange'): string {
  const entry = unreadEntry(text, key);
  if (entry === undefined) return text;
  const anchor = anchorUsedElsewhere(text, entry);
  if (anchor !== null) {
    const why = `other values refer to ${anchor} in it`;
    throw refusal(
      key,
      why,
      `in the file, replace *${anchor.slice(1)} with the value, and commit that`,
    );
  }
  const [start, end] = entry[part];
  const changed = text.slice(0, start) + text.slice(end);
  if (unreadEntry(changed, key) === undefined) return changed;
  throw refusal(key, 'its line isn’t a plain `key: value`', 'edit the file, and commit that');
}

function unreadEntry(text: string, key: string): FrontMatterEntry | undefined {
  const matter = parseFrontMatter(text);
  const entry = matter.ok ? matter.entries.find((each) => each.key === key) : undefined;
  return entry !== undefined && isUnread(text, entry) ? entry : undefined;
}

/**
 * Whether no field can hold an entry's value. Excludes a word with a stray list item below it,
 * which stays in the text and which `wn status` reports.
 */
function isUnread(text: string, entry: FrontMatterEntry): boolean {
  return entry.value === undefined && strayListItemOffset(text, entry) === null;
}

function refusal(key: string, why: string, hint: string): WnError {
  return new WnError('invalid', `${key} can’t be changed so: ${why}`, {
    safe: 'nothing was changed',
    hint,
  });
}

/** An anchor (`&name`) in the entry, if an alias outside the entry refers to it. */
function anchorUsedElsewhere(
  text: string,
  { slot: [start, end] }: FrontMatterEntry,
): string | null {
  const matter = parseFrontMatter(text);
  const [from, to] = matter.ok && matter.block !== null ? matter.block.content : [0, 0];
  const parsed = parseYaml(text.slice(from, to));
  if (!parsed.ok) return null;
  const isWithin = (at: number | undefined): boolean =>
    at !== undefined && at + from >= start && at + from < end;
  const anchors = new Set<string>();
  let used: string | null = null;
  visit(parsed.doc, {
    Value: (_key, node) => {
      if (node.anchor !== undefined && isWithin(node.range?.[0])) anchors.add(node.anchor);
    },
    Alias: (_key, node) => {
      if (!isWithin(node.range?.[0]) && anchors.has(node.source)) used ??= `&${node.source}`;
    },
  });
  return used;
}
