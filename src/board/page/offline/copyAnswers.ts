/** Answers the page's queries from the offline copy, in the form in which the server would. */
import type * as api from '../../api.js';
import { sortFolderItems } from '../../common/folderOrder.js';
import { LinkResolver } from '../../common/links.js';
import { asksForReady, bestHits, excerptOf, foldText, typedWords } from '../../common/search.js';
import { fillColumns, SHARED_WITH_NOTES, valuesOf, wordsOf } from '../../common/fields.js';
import type { WorkspaceCopy } from './workspaceCopy.js';

/** Either what the server would answer, or why the copy can't. */
export type CopyAnswer = { readonly data: unknown } | { readonly missing: string };

/** What a search needs to know of the changes that aren't sent yet. */
export interface UnsentCards {
  readonly created: readonly api.Card[];
  /** Returns the same object for a card without such changes. */
  readonly apply: <T extends api.CardSummary>(card: T) => T;
}

interface SearchedFile {
  readonly summary: api.CardSummary;
  readonly body: string;
  readonly nameWords: string;
  readonly words: string;
}

const NEEDS_CONNECTION = { missing: 'This needs a connection to the board.' };
const WHY_LEFT_OUT = {
  private: 'This file is private, so this browser doesn’t keep it. It needs a connection.',
  overLimit: 'This file is beyond the limit of what this browser keeps. It needs a connection.',
};
const FIELD_TERM = /^([^=<>!~"()]+)(!?=|~)("[^"]*"|[^=<>!~"()]+)$/;
const QUERY_OFFLINE = 'Offline, the filter takes only words and terms like owner=ann.';

export class CopyAnswers {
  private texts: { files: unknown; byId: Promise<ReadonlyMap<string, api.Card>> } | null = null;
  private readonly searched = new WeakMap<api.CardSummary, SearchedFile>();
  private readonly resolvers = new WeakMap<object, LinkResolver<api.CopiedSummary>>();

  constructor(
    private readonly copy: WorkspaceCopy,
    private readonly unsent: () => UnsentCards,
  ) {}

  /** `path` and `body` are those of the request to the server. */
  async answer(path: string, body?: object): Promise<CopyAnswer> {
    const { state } = this.copy;
    if (state === null) return NEEDS_CONNECTION;
    const [route = '', search] = path.split('?');
    const query = new URLSearchParams(search);
    const given = (name: string): string => query.get(name) ?? '';
    if (route === 'workspace') return { data: state.overview.workspace };
    if (route === 'cards')
      return this.board(state.overview, given('by') || 'status', given('query'));
    if (route === 'folder') return { data: this.folder(given('path')) };
    if (route === 'search') return { data: await this.search(given('words')) };
    const [, id, links] = /^cards\/([^/]+)(\/links)?$/.exec(route) ?? [];
    if (id === undefined) return NEEDS_CONNECTION;
    if (links === undefined) return this.card(id);
    return { data: this.links(id, (body as { readonly targets: readonly string[] }).targets) };
  }

  private async card(id: string): Promise<CopyAnswer> {
    const leftOut = this.copy.summaryOf(id)?.leftOut;
    if (leftOut !== undefined) return { missing: WHY_LEFT_OUT[leftOut] };
    const data = await this.copy.storage.card(id);
    return data === undefined ? { missing: 'This browser has no copy of this file.' } : { data };
  }

  private async board(overview: api.CopyOverview, by: string, filter: string): Promise<CopyAnswer> {
    const empty = overview.boards.find((board) => board.by === by);
    if (empty === undefined) return NEEDS_CONNECTION;
    const all = this.copy.files.filter(
      (file) => file.isTask || (!SHARED_WITH_NOTES.includes(by) && valuesOf(file, by).length > 0),
    );
    const found = filter.trim() === '' ? all : await this.filter(all, filter);
    const isQuery = found.length === 0 && /[<>(]|\b(or|not|ready)\b/i.test(filter);
    const remark = isQuery && { queryError: QUERY_OFFLINE };
    return { data: { ...empty, columns: fillColumns(empty, found), ...remark } };
  }

  /** Knows words, folders, and comparisons of a field with a value. */
  private async filter(
    cards: readonly api.CopiedSummary[],
    filter: string,
  ): Promise<api.CopiedSummary[]> {
    const parts = (foldText(filter).match(/(?:"[^"]*"|\S)+/g) ?? []).filter(
      (part) => part !== 'and',
    );
    const tests = parts.map((part): ((file: SearchedFile) => boolean) => {
      const [, name, operator, value = ''] = FIELD_TERM.exec(part) ?? [];
      const sought = typedWords(part);
      const hasWords = ({ words }: SearchedFile): boolean =>
        sought.every((word) => words.includes(word));
      if (part === 'blocked') return (file) => file.summary.blocked ?? hasWords(file);
      if (part === 'conflicted') return (file) => file.summary.conflict ?? hasWords(file);
      if (asksForReady(part)) return () => false;
      if (name === undefined) return hasWords;
      const wanted = value.replaceAll('"', '');
      const matches = (item: api.Json): boolean =>
        operator === '~'
          ? foldText(wordsOf(item)).includes(wanted)
          : foldText(wordsOf(item)) === wanted;
      return ({ summary }) => {
        const field = Object.keys(summary.fields).find((each) => foldText(each) === name) ?? name;
        return valuesOf(summary, field).some(matches) !== (operator === '!=');
      };
    });
    const read = await this.searchedFiles(cards);
    return cards.filter((_, at) => tests.every((test) => test(read[at]!)));
  }

  private folder(path: string): readonly api.FolderItem[] {
    const prefix = path === '' ? '' : `${path}/`;
    const items = new Map<string, api.FolderItem>();
    for (const file of this.copy.files) {
      if (!file.path.startsWith(prefix)) continue;
      const [name = '', below] = file.path.slice(prefix.length).split('/');
      const isFile = below === undefined;
      items.set(name, { id: isFile ? file.id : name, name, type: isFile ? 'file' : 'folder' });
    }
    return sortFolderItems([...items.values()]);
  }

  private async search(typed: string): Promise<api.NoteSearch> {
    const sought = typedWords(typed);
    const all = await this.searchedFiles([...this.copy.files, ...this.unsent().created]);
    const found = all
      .filter(({ words }) => sought.every((word) => words.includes(word)))
      .sort((a, b) => (a.summary.path < b.summary.path ? -1 : 1));
    const hits = bestHits(found, sought).map(({ summary: { id, path, title }, body }) => ({
      id,
      path,
      title,
      excerpt: excerptOf(body, sought),
    }));
    return { hits, total: found.length };
  }

  /** The first search reads all texts, and keeps them in memory. */
  private async searchedFiles(files: readonly api.CardSummary[]): Promise<readonly SearchedFile[]> {
    if (this.texts?.files !== this.copy.files) {
      const byId = this.copy.storage
        .allCards()
        .then((cards) => new Map(cards.map((card) => [card.id, card])));
      this.texts = { files: this.copy.files, byId };
      byId.catch(() => (this.texts = null));
    }
    const texts = await this.texts.byId;
    const { apply } = this.unsent();
    return files.map((file) => {
      const summary: api.CardSummary & Partial<api.Card> = apply(texts.get(file.id) ?? file);
      const known = this.searched.get(summary);
      if (known !== undefined) return known;
      const { path, title, fields, claimedBy } = summary;
      const { board_order: _, ...shown } = fields;
      const body = summary.body ?? '';
      const nameWords = foldText(`${path.replace(/.*\//, '')} ${title}`);
      const words = foldText([path, wordsOf(shown), claimedBy?.name, body].join(' '));
      const searched = { summary, body, nameWords, words };
      this.searched.set(summary, searched);
      return searched;
    });
  }

  private links(id: string, targets: readonly string[]): readonly (api.LinkedFile | null)[] {
    const { files } = this.copy;
    const resolver = this.resolvers.get(files) ?? new LinkResolver(files);
    this.resolvers.set(files, resolver);
    const from = this.copy.summaryOf(id)?.path ?? '';
    return targets.map((target) => {
      const file = resolver.resolve(from, target);
      return file === undefined ? null : { id: file.id, path: file.path };
    });
  }
}
