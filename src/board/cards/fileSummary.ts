/** Reads what the board shows and searches of one file. */
import { createHash } from 'node:crypto';
import { isOwned } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { readWithHandles } from '../../tree/fields/handles.js';
import type { Schema } from '../../tree/fields/schema.js';
import { STATUS } from '../../tree/fields/taskRules.js';
import { readFields } from '../../tree/text/readFields.js';
import { supportsFields } from '../../tree/text/renderFields.js';
import { isPrivateNode, textHeadsOf } from '../../tree/text/renderFile.js';
import { foldText } from '../common/search.js';
import { ORDER_FIELD, wordsOf } from '../common/fields.js';
import { fieldValueAsJson } from './fieldInfo.js';
import { WordDictionary, type PackedWords } from './searchWords.js';
import type { Json } from './types.js';

export interface FileSummary {
  readonly entry: ViewEntry;
  readonly title: string;
  readonly fields: Readonly<Record<string, Json>>;
  /** True if it has a status, even in a front matter that can't be read. */
  readonly hasStatus: boolean;
  /** True if its front matter can't be read. */
  readonly isBroken: boolean;
  /** The stamp of its creation. */
  readonly createdAt: string;
  /** Its name and title, after `foldText`. */
  readonly nameWords: string;
  /** The words of its name, fields and text. */
  readonly words: PackedWords;
  /** Changes with its content. */
  readonly digest: string;
  /** The length of its text. */
  readonly textChars: number;
  /** By its own mode, whatever the folders above it are. */
  readonly isPrivate: boolean;
  /** The fields that the consensus group has written, and so owns. */
  readonly ownedFields: readonly string[];
}

/**
 * A file is a card if it has the field `status`. Under rules like those of Backlog.md, any field
 * will do. The pattern of a type isn't enough, because `*.md` also matches notes and `AGENTS.md`.
 */
export function isTask(schema: Schema, { entry, fields, hasStatus }: FileSummary): boolean {
  if (hasStatus || Object.keys(fields).length === 0) return hasStatus;
  const { open, done } = schema.taskRulesOf(entry.path);
  return open === 'any' || done === 'any';
}

/** Shared, since most files have none. */
const NO_FIELDS: readonly string[] = [];

/** Only a heading at the top is a title. In a task, it may be of any level. */
const TASK_HEADING = /^\s*#{1,6}[ \t]+(.*)/;
const BROKEN_FRONT_MATTER = /^---[^]*?\n(?:---|(?=#))/;
const LEADING_HEADING = /^\s*#[ \t]+(.*)/;

export function summariseFile(
  replica: Replica,
  entry: ViewEntry,
  dictionary = new WordDictionary(),
): FileSummary {
  const { node, path, name } = entry;
  const { body, isBroken } = readBody(replica, entry);
  const values = [...readFields(replica, node, path)].map(
    ([key, value]) => [key, fieldValueAsJson(value)] as const,
  );
  const read = Object.fromEntries(values);
  const hasStatus = read[STATUS] != null || (isBroken && /^status:/m.test(body));
  const heading = supportsFields(path)
    ? (hasStatus ? TASK_HEADING : LEADING_HEADING).exec(
        isBroken ? body.replace(BROKEN_FRONT_MATTER, '') : body,
      )
    : null;
  const titles = [read['title'], heading?.[1]?.replace(/ #+ ?$/, '').trim()];
  const found = titles.find((one): one is string => typeof one === 'string' && one.trim() !== '');
  // A part of a string keeps the whole string in memory, and a copy doesn't.
  const [title, fields] = JSON.parse(
    JSON.stringify([found ?? (supportsFields(path) ? name.replace(/\.\w+$/, '') : name), read]),
  ) as [string, FileSummary['fields']];
  const shown = values.filter(([key]) => key !== ORDER_FIELD).map(([, value]) => wordsOf(value));
  const { created, strong } = replica.view.record(node);
  return {
    entry,
    title,
    fields,
    hasStatus,
    isBroken,
    createdAt: created?.at ?? '',
    nameWords: foldText([name, title].join(' ')),
    words: dictionary.pack([name, ...shown, body].join(' ')),
    digest: shortDigest(JSON.stringify([contentId(replica, entry), read]), body),
    textChars: body.length,
    isPrivate: isPrivateNode(replica.view, node),
    ownedFields:
      strong === null ? NO_FIELDS : Object.keys(read).filter((key) => isOwned(strong, [key])),
  };
}

function contentId(replica: Replica, { node }: ViewEntry): unknown {
  const content = replica.view.content(node);
  if (content.kind === 'blob') return content.ref.hash;
  if (content.kind === 'bytes') return shortDigest(content.bytes);
  return textHeadsOf(replica, node).map(({ log, seq, index }) => [log, seq, index]);
}

/** 48 bits, which is enough to tell the versions of one thing apart. */
export function shortDigest(...parts: readonly (string | Uint8Array)[]): string {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest().toString('base64url', 0, 6);
}

/** The text below the front matter. Empty for a file that isn't text. */
export function readBody(
  { view }: Replica,
  { node, path }: ViewEntry,
): { readonly body: string; readonly isBroken: boolean } {
  const content = view.content(node);
  if (content.kind !== 'text') return { body: '', isBroken: false };
  if (!supportsFields(path)) return { body: content.text, isBroken: false };
  const { text, matter } = readWithHandles(content.text);
  return { body: text.slice((matter.ok && matter.block?.bodyStart) || 0), isBroken: !matter.ok };
}
