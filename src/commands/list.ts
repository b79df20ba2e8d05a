/** Lists all files, or those that match a query. */
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import { withPlainWordsQuoted } from '../app/results/findFiles.js';
import { findUpToDateItems } from '../app/claims/findCurrent.js';
import { type QueryableFile, type ListItemResult, listItemResult } from '../app/results/listing.js';
import { deviceNameOrShortKey } from '../app/results/authorship.js';
import { pageOf, type Page } from '../app/results/paging.js';
import type { Repository } from '../app/workspace/repository.js';
import { compareValues, isList, type FieldValue } from '../tree/fields/field.js';
import { pageFlags, pageOptions, renderNextPageHint } from '../cli/render/pages.js';
import {
  deletedFiles,
  filterPastFiles,
  pastFileResult,
  type PastFile,
} from '../app/history/pastFiles.js';
import { revisionUpTo } from '../cli/options/revisionArgument.js';
import { stateAtMoment } from '../repo/past/api.js';
import { entryThroughRenames } from '../tree/paths/followRenames.js';
import { wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { truncate } from '../core/text/width.js';

type ListResult = Page<ListItemResult>;

export default class List extends WnCommand<typeof List, ListResult> {
  static override readonly summary = 'List files, or search them';
  static override readonly purpose = 'files';
  static override readonly description =
    'A query compares fields, as in status=todo, labels~ci or due<7d. Combine comparisons with ' +
    'and, or, not and parentheses. "text" in quotes searches names and contents. Without a field ' +
    'of that name, path, name, id and type are those of the file. A date without a time means the ' +
    'start of that day in UTC, so due<2026-12-23 finds all that is due by the end of the 22nd.\n\n' +
    'Four words have a meaning of their own:\n\n' +
    '  ready       tasks that this device can start now\n' +
    '  blocked     tasks that wait for a task in blocked_by\n' +
    '  claimed     files that somebody has claimed\n' +
    '  conflicted  files with open conflicts\n\n' +
    'A task is ready if its status is the first one that wn.yaml declares (by default todo), ' +
    'everything in its blocked_by is done, nobody has claimed it, and this device may change it. ' +
    'So is a task whose claim ran out while its status was doing. ' +
    'If wn finds no ready task here, it fetches from remotes and looks again.\n\n' +
    'If the first word is a path, wn searches only there. For a folder called ready, write ready/ ' +
    'or ./ready. If a folder is called claimed, that word means the folder, and "(claimed)" the query.\n\n' +
    'Plain words search names and contents, too: wn list cake. In a comparison, today, yesterday and ' +
    'tomorrow are whole days by your clock. --deleted and --at take a folder and plain words.';
  static override readonly args = {
    query: Args.string({
      multiple: true,
      description: 'A folder, then a query. The query can be several words.',
    }),
  };
  static override readonly flags = {
    sort: Flags.string({
      default: 'path',
      helpValue: 'FIELD',
      description:
        'Sort by a field, or by path, name, created or updated. Files without it come last.',
    }),
    reverse: Flags.boolean({ description: 'Sort in descending order.' }),
    deleted: Flags.boolean({
      exclusive: ['at'],
      description: 'List deleted files, newest first. wn restore PATH brings one back.',
    }),
    at: Flags.revision({ description: 'List the files as they were at this revision.' }),
    ...pageFlags(),
    fields: Flags.string({
      helpValue: 'F,…',
      description: 'Show only these fields; body adds the text.',
    }),
  };
  static override readonly examples = [
    'wn list tasks/ status=todo and labels~ci',
    'wn list --deleted',
    'wn list ready --sort due --limit 5',
    `wn list '"backup" and not status=done' --fields status,body --json`,
  ];
  static override readonly result =
    '{items: [{id, path, fields, body?, claim?, deletedAt?}], total, next}';
  static override readonly paged = true;

  protected async execute(): Promise<ListResult> {
    const repository = await this.repository();
    const { sort, fields } = this.flags;
    const names = fields?.split(',').map((name) => name.trim());
    if (this.flags.deleted || this.flags.at !== undefined) return this.listPast(repository, names);
    const words = withPlainWordsQuoted(repository, this.args.query ?? []);
    const found = await findUpToDateItems(this.context, repository, words, this.notice);
    const keyed = found.map((item) => ({ item, key: keyOf(item, sort) }));
    const page = this.pageOf(keyed, ({ key }) => key);
    return { ...page, items: page.items.map(({ item }) => listItemResult(item, names)) };
  }

  private async listPast(
    repository: Repository,
    names: readonly string[] | undefined,
  ): Promise<ListResult> {
    const { replica } = repository;
    const { at, deleted, sort } = this.flags;
    const words = this.args.query ?? [];
    if (sort !== 'path' || words.some((word) => /^[^"/]*[=<>~]/.test(word))) {
      throw new WnError('usage', '--deleted and --at can’t compare fields or sort by them', {
        hint: say`give a folder or plain words: ${wn('list', { deleted: true }, ['cake'])}`,
      });
    }
    await repository.flush();
    const state =
      at === undefined
        ? replica
        : await stateAtMoment(replica, await revisionUpTo(this.context, replica, at));
    const named = words[0] === undefined ? '' : repository.printedPath(words[0], state.view);
    const top = entryThroughRenames(state, named)?.path ?? named;
    const keyOfFile = ({ path, node, deletedAt }: PastFile): Key => [
      false,
      deletedAt === undefined ? path : -Date.parse(deletedAt),
      `${path} ${node}`,
    ];

    return replica.progress.interruptible(() => {
      const all = deleted
        ? deletedFiles(replica)
        : [...state.view.walk()].filter(({ type }) => type !== 'folder');
      const page = this.pageOf(filterPastFiles(state, all, top, words), keyOfFile);
      return { ...page, items: page.items.map((file) => pastFileResult(state, file, names)) };
    });
  }

  private pageOf<Item>(items: readonly Item[], keyOf: (item: Item) => Key): Page<Item> {
    const compare = (a: Key, b: Key): number => compareKeys(a, b, this.flags.reverse ? -1 : 1);
    const sorted = items.toSorted((a, b) => compare(keyOf(a), keyOf(b)));
    return pageOf(sorted, keyOf, compare, isKey, pageOptions(this.flags, this.context));
  }

  protected render({ items, total, next }: ListResult, out: TextOutput): void {
    const { style } = out;
    out.fittedTable(
      items.map(({ path, fields, claim, deletedAt }) => {
        const row = [style.path(path), style.dim(fieldsText(fields))];
        if (deletedAt !== undefined) return [`deleted ${style.when(deletedAt)}`, ...row];
        if (claim === undefined) return row;
        return [...row, `claimed by ${deviceNameOrShortKey(claim.owner, claim.ownerName)}`];
      }),
    );
    for (const { path, body } of items) {
      if (body == null) continue;
      out.line`${style.bold(style.path(path))}`;
      out.block(body);
    }
    if (items.length === 0) out.line('nothing found');
    else renderNextPageHint({ items, total, next }, out);
  }
}

/** The sort key of a row. `missing` puts rows without the field last, even in reverse order. */
type Key = readonly [missing: boolean, value: FieldValue, path: string];

function keyOf(item: QueryableFile, sort: string): Key {
  const value = item.sortValue(sort);
  return [value === null, value, item.path];
}

function compareKeys(a: Key, b: Key, sign: 1 | -1): number {
  if (a[0] !== b[0]) return a[0] ? 1 : -1;
  return sign * compareValues(a[1], b[1]) || (a[2] < b[2] ? -1 : a[2] > b[2] ? 1 : 0);
}

function isKey(value: unknown): value is Key {
  return Array.isArray(value) && value.length === 3 && typeof value[2] === 'string';
}

const VALUE_CHARS_MAX = 40;

function fieldsText(fields: Readonly<Record<string, unknown>>): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${truncate(valueText(value), VALUE_CHARS_MAX)}`)
    .join(' ');
}

function valueText(value: unknown): string {
  if (isList(value as FieldValue)) return (value as readonly unknown[]).map(valueText).join(',');
  return typeof value === 'string' ? value : JSON.stringify(value);
}
