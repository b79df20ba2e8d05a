/** Lists commits, newest first. */
import { Args, Flags, WnError, type TextOutput } from '../cli/command.js';
import { withSshKeyAsId } from '../app/workspace/deviceArgument.js';
import { PLAIN_STYLE, styleFor } from '../cli/output.js';
import { countChangedLines } from '../app/history/changes.js';
import { devicesMatchingAuthor } from '../app/results/authorNames.js';
import { depsOf } from '../app/results/commit.js';
import { CommitLog, type CommitLogOptions } from '../app/history/commitLog.js';
import { countWithNoun } from '../app/results/counted.js';
import { fileDiffResult } from '../app/results/fileDiff.js';
import type { Page } from '../app/results/paging.js';
import { intersectionOf, unionOf } from '../app/results/revisionRange.js';
import { isTimeRevision } from '../app/results/revision.js';
import { wasEverPath, type TimelineCommit } from '../app/results/timeline.js';
import { loadLastSync } from '../app/sync/lastSync.js';
import type { Repository } from '../app/workspace/repository.js';
import {
  changeFlags,
  formatFlags,
  HistoryCommand,
  idleFlag,
} from '../cli/options/historyCommand.js';
import { selectPaths, sortHistoryWords } from '../cli/options/historyWords.js';
import { renderChanges, renderFileChange } from '../cli/render/changes.js';
import { applyView, LIST_FORMS, type ChangeView } from '../cli/render/changeView.js';
import { commitPrinter, type CommitPrinter } from '../cli/render/commitFormat.js';
import { PatchGaps } from '../cli/render/gitPatch.js';
import { drawGraphRows, type GraphRow } from '../cli/render/graph.js';
import { logItemOf, logRows, type LogItem } from '../cli/render/logLine.js';
import { LIST_LIMIT, pageFlags, pageOptions, renderNextPageHint } from '../cli/render/pages.js';
import { streamText } from '../cli/streamText.js';
import { showId } from '../core/model/ids.js';
import { gitDatePrinter, type DatePrinter } from '../core/text/gitDate.js';
import { parseGitTime } from '../core/text/gitTime.js';
import { STRONG_LOG_ID } from '../repo/fold/api.js';
import type { Moment } from '../repo/past/api.js';
import type { Replica } from '../repo/replica.js';
import type { DiffWithVersions } from '../tree/versions/commitDiffs.js';
import { OldMerges } from '../tree/versions/oldMerges.js';
import { revisionSince, revisionUpTo } from '../cli/options/revisionArgument.js';
import { wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { RunResults } from '../jobs/triggers/results.js';

interface LogResult extends Page<LogItem> {
  readonly graph?: readonly string[];
}

type LogScope = Pick<CommitLogOptions, 'path' | 'since' | 'until' | 'after'>;

/** A longer list is printed in several tables, so that `wn log | head` needn't read the whole history. */
const TABLE_ROWS_MAX = 1_000;

export default class Log extends HistoryCommand<typeof Log, LogResult> {
  static override readonly summary = 'List commits, with their changes (-p) or by text (-S)';
  static override readonly description =
    'A..B lists the commits that B has and A lacks, so origin..HEAD lists what a push would send. ' +
    'With a path, wn lists only commits that changed this path or something below it. You can ' +
    'name a deleted file by its last path, and a renamed one by an earlier path that no other ' +
    'file has now.\n\n' +
    'At a terminal and with --format, wn leaves out commits that only change devices, rights or tags, ' +
    'or only record a trigger’s run, unless you add --all. HEAD is the first commit of that list. ' +
    'A commit on a trigger’s paths has the result of the first run that had it.\n\n' +
    'wn up commits each save. One line stands for a run of such autosaves from one device. Five ' +
    'minutes without a save end a run, and so does any other commit of that device. With --each, ' +
    '--graph or --json, wn lists every commit.\n\n' +
    'With -p, wn shows what each line of the list changed, as its author saw it. In a file or a ' +
    'pipe, the changes of text files are patches for git apply.\n\n' +
    '-S finds when a text came or went: it lists each commit, even a single autosave, that changed ' +
    'how often the text occurs in a file. A search prints as it finds, and is much faster with a ' +
    'path. It names the files that it can’t search, such as binary ones. Its total in --json counts only the commits of the page.\n\n' +
    'For a strong commit, the list also has its position in the strong log (index) and the values ' +
    'that it wrote.';
  static override readonly args = {
    path: Args.string({
      multiple: true,
      description: 'Revisions or ranges, then paths or patterns. Words after -- are paths.',
    }),
  };
  static override readonly flags = {
    since: Flags.revision({
      description: 'Only commits after this revision: "2h ago", a commit, …',
    }),
    until: Flags.revision({
      aliases: ['before'],
      description: 'Only commits up to this revision.',
    }),
    'last-sync': Flags.boolean({
      description: 'Only commits from the last wn sync or wn pull here that brought any.',
    }),
    search: Flags.string({
      char: 'S',
      helpValue: 'TEXT',
      description: 'Only commits that added or removed this text.',
    }),
    'changed-lines': Flags.string({
      char: 'G',
      helpValue: 'PATTERN',
      description: 'Only commits that added or removed a line that matches.',
    }),
    grep: Flags.string({
      multiple: true,
      helpValue: 'PATTERN',
      description: 'Only commits whose message matches this regular expression.',
    }),
    'all-match': Flags.boolean({ hidden: true }),
    'invert-grep': Flags.boolean({ description: 'Only commits whose message doesn’t match.' }),
    'fixed-strings': Flags.boolean({ char: 'F', hidden: true }),
    'ignore-case': Flags.boolean({
      char: 'i',
      aliases: ['regexp-ignore-case'],
      description: 'Ignore case in -S, -G and --grep.',
    }),
    author: Flags.string({
      multiple: true,
      aliases: ['committer'],
      helpValue: 'DEVICE',
      description:
        'Only commits of this device: its name or a part of it, its did:key, or its SSH public key.',
    }),
    ...pageFlags(`${LIST_LIMIT}, except with a range, --format or --reverse`),
    'max-count': Flags.integer({
      min: 0,
      helpValue: 'N',
      description: 'Show the newest N, and no line about more. -5 is short for --max-count 5.',
    }),
    skip: Flags.integer({ min: 0, helpValue: 'N', description: 'Leave out the newest N.' }),
    reverse: Flags.boolean({ description: 'List the oldest first.' }),
    all: Flags.boolean({
      description:
        'Also list the changes of members, devices, rights and tags, and the records of runs.',
    }),
    ...changeFlags,
    ...formatFlags,
    follow: idleFlag(['full-history', 'extended-regexp', 'branches', 'remotes', 'tags'], 'E'),
    each: Flags.boolean({ description: 'List each autosave, and each part of a large change.' }),
    graph: Flags.boolean({
      exclusive: ['patch', 'search', 'grep', 'reverse', ...LIST_FORMS],
      description: 'Draw which commits each device had seen.',
    }),
  };
  static override readonly examples = [
    'wn log',
    'wn log -5',
    'wn log -p party.md',
    'wn log -p --last-sync',
    'wn log origin..HEAD --stat',
    'wn log v1..v2 --format="- %s (%an)"',
    'wn log -S "brings lamps"',
    'wn log docs/ --since "2d ago"',
    'wn log --author laptop',
  ];
  static override readonly result =
    '{items: [{commit, device, deviceName, member?, seq, hlc, time, msg, ops, level, valid, index?, wrote?, decision?: [{step, text, member?, role?, formerRole?, keys?}], decisionStands?, summary?, run?, results?: [{job, state}], matches?: [{path, change}], files?: as in wn diff, stat?: [{path, change, from?, added, removed, fields, binary?, attributes?}]}], total, next}';

  #view!: ChangeView;
  /** Null for wn's own lines. */
  #printer: CommitPrinter | null = null;
  #showTime: DatePrinter | undefined;
  #hidden: CommitLog['hidden'] = { rights: 0, tag: 0, run: 0 };
  #results: RunResults | undefined;
  #isRange = false;

  protected async execute(): Promise<LogResult | void> {
    const view = (this.#view = await this.changeView(false));
    const { context, flags, isSearch } = this;
    const nowMs = context.clock.wallMs();
    this.#printer = commitPrinter(flags, nowMs);
    if (flags.date !== undefined) this.#showTime = gitDatePrinter(flags.date, nowMs);
    const repository = await this.repository();
    const { replica } = repository;
    const isSlow = view.patch || view.list !== null || isSearch;
    if (isSlow || this.args.path !== undefined) await repository.flush();
    const options = await this.options(repository);
    // Here 0 means none, as in Git.
    if (flags['max-count'] === 0)
      return context.json ? { items: [], next: null, total: 0 } : undefined;
    const log = new CommitLog(replica, options);
    if (this.#printer === null) this.#results = new RunResults(replica);
    const isOneByOne = isSlow || this.#printer !== null;
    const isMany = options.limit === 0 && log.total > TABLE_ROWS_MAX;
    if (!(isOneByOne || isMany) || flags.graph || context.json || context.inBatch) {
      const page = await replica.progress.interruptible(() => this.page(replica, log));
      await options.oldMerges.save();
      await this.notices(log.warnings());
      return page;
    }
    // A pager would hide the progress of a search, and take its Ctrl-C.
    const label = isSearch ? 'searching' : null;
    const gaps = new PatchGaps(view);
    await streamText(context, replica, label, (out) =>
      isOneByOne
        ? this.renderInSteps(replica, log, gaps, out)
        : this.renderInTables(replica, log, out),
    );
    await options.oldMerges.save();
    await this.notices([...log.warnings(), ...gaps.warnings()]);
  }

  private get isSearch(): boolean {
    const { search, grep } = this.flags;
    return (search ?? grep) !== undefined || this.needsChange;
  }

  private get needsChange(): boolean {
    return (this.flags['changed-lines'] ?? this.flags['diff-filter']) !== undefined;
  }

  private async options(repository: Repository): Promise<CommitLogOptions> {
    const { replica } = repository;
    const { context, flags } = this;
    const { author, each, graph, search, reverse, format } = flags;
    if (search === '')
      throw new WnError('usage', '-S needs a text', {
        hint: say`for example: ${wn('log', { S: 'lamps' })}`,
      });
    const scope = await this.scope(repository);
    const listsAll = this.#isRange || reverse || format !== undefined;
    const isForPeople = !context.json && (context.stdout.isTty || format !== undefined);
    const devicesOf = (name: string) =>
      devicesMatchingAuthor(replica, withSshKeyAsId(context, name));
    return {
      ...scope,
      within: flags['last-sync'] ? await loadLastSync(replica) : undefined,
      message: this.messageTest(),
      text: search,
      ignoresCase: flags['ignore-case'],
      oldMerges: new OldMerges(replica),
      pick: this.changePicker(),
      needsChange: this.needsChange,
      authors: author && new Set(author.flatMap((name) => [...devicesOf(name)])),
      limit: flags['max-count'] ?? pageOptions(flags, context, listsAll ? 0 : LIST_LIMIT).limit,
      skip: flags.skip,
      isOldestFirst: reverse,
      hidesUnlisted: isForPeople && !flags.all && !flags.verbose && !graph,
      // A text may come and go within one run.
      foldsRuns:
        !each && !graph && !context.json && (search ?? flags['changed-lines']) === undefined,
    };
  }

  /** The part of the history that the words and the flags for revisions select. */
  private async scope(repository: Repository): Promise<LogScope> {
    const { replica } = repository;
    const { context, argv, flags } = this;
    const wasPath = (path: string): boolean => wasEverPath(replica, path);
    const words = this.args.path ?? [];
    const { revisions, paths } = await sortHistoryWords(context, repository, argv, words, wasPath);
    const resolved = async (text: string | undefined): Promise<Moment[]> =>
      text === undefined ? [] : [await revisionSince(context, replica, text)];
    // Git's --after takes a time, and ours a cursor.
    const nowMs = context.clock.wallMs();
    const { after = '' } = flags;
    const isAfterTime =
      after !== '' && (isTimeRevision(after, nowMs) || parseGitTime(after, nowMs) !== null);
    const older = revisions.flatMap(({ from }) => from ?? []);
    this.#isRange = older.length > 0;
    const newer = revisions.flatMap(({ to, otherSide }) => [to ?? [], otherSide ?? []].flat());
    const since = [...(await resolved(flags.since)), ...(isAfterTime ? await resolved(after) : [])];
    const until =
      flags.until === undefined ? undefined : await revisionUpTo(context, replica, flags.until);
    return {
      path: selectPaths(repository, paths, wasPath),
      since: unionOf(replica, [...older, ...since]),
      until: intersectionOf(replica, unionOf(replica, newer), until),
      after: isAfterTime ? undefined : flags.after,
    };
  }

  private messageTest(): CommitLogOptions['message'] {
    const { flags } = this;
    const patterns = flags.grep?.map((text) =>
      parsePattern(flags['fixed-strings'] ? RegExp.escape(text) : text, flags['ignore-case']),
    );
    if (patterns === undefined) return undefined;
    const some = flags['all-match'] ? 'every' : 'some';
    return (message) => patterns[some]((pattern) => pattern.test(message)) !== flags['invert-grep'];
  }

  private changePicker(): NonNullable<CommitLogOptions['pick']> {
    const view = this.#view;
    const text = this.flags['changed-lines'];
    const pattern = text === undefined ? null : parsePattern(text, this.flags['ignore-case']);
    const isWanted = ({ diff }: DiffWithVersions): boolean =>
      pattern === null ||
      diff.hunks.some(({ lines }) =>
        lines.some((line) => /^[+-]/.test(line) && pattern.test(line.slice(1))),
      );
    return function* (changes) {
      for (const change of applyView(changes, view)) if (isWanted(change)) yield change;
    };
  }

  private page(replica: Replica, log: CommitLog): LogResult {
    const { graph } = this.flags;
    const { patch, list } = this.#view;
    const style = this.context.json ? PLAIN_STYLE : styleFor(this.context);
    const [items, rows]: [LogItem[], GraphRow[]] = [[], []];
    for (const entry of log.entries()) {
      if (entry === null) continue;
      const { commit } = entry;
      items.push({
        ...logItemOf(replica, entry, style, !this.context.json, this.#results),
        ...(graph && !('at' in commit) && { deps: depsOf(replica, commit).map(showId) }),
        ...(list !== null && { stat: countChangedLines(log.changesOf(entry)) }),
        ...(patch && {
          files: Array.from(log.changesOf(entry), ({ diff }) => fileDiffResult(diff)),
        }),
      });
      if (graph && !this.context.json) rows.push(graphRow(replica, commit));
    }
    this.#hidden = log.hidden;
    const total = this.isSearch ? items.length : log.total;
    return { items, next: log.next, total, ...(rows.length > 0 && { graph: drawGraphRows(rows) }) };
  }

  private *renderInSteps(
    replica: Replica,
    log: CommitLog,
    gaps: PatchGaps,
    out: TextOutput,
  ): Generator<void> {
    const view = this.#view;
    const isLong = (view.patch || view.list !== null) && !this.flags.oneline;
    let isEmpty = true;
    for (const entry of log.entries()) {
      if (entry !== null) {
        const item = logItemOf(replica, entry, out.style, true, this.#results);
        if (isLong && !isEmpty && this.#printer === null) out.line();
        isEmpty = false;
        this.renderHeading(item, isLong, out);
        if (view.list !== null)
          renderChanges({ stat: countChangedLines(log.changesOf(entry)) }, view, out);
        for (const change of view.patch ? log.changesOf(entry) : []) {
          renderFileChange(change, view, out);
          gaps.note(change);
          yield;
        }
      }
      yield;
    }
    this.renderEndOfStream(log, isEmpty, out);
  }

  private *renderInTables(replica: Replica, log: CommitLog, out: TextOutput): Generator<void> {
    let items: LogItem[] = [];
    for (const entry of log.entries()) {
      if (entry !== null && items.length === TABLE_ROWS_MAX) {
        out.table(logRows(items, out.style, this.#showTime));
        items = [];
      }
      if (entry !== null) items.push(logItemOf(replica, entry, out.style, true, this.#results));
      yield;
    }
    out.table(logRows(items, out.style, this.#showTime));
    this.renderEndOfStream(log, items.length === 0, out);
  }

  private renderEndOfStream(log: CommitLog, isEmpty: boolean, out: TextOutput): void {
    this.#hidden = log.hidden;
    if (!this.hasRemarks) return;
    if (isEmpty) out.line('no commits');
    if (out.style.isPlain) this.renderLeftOut(log.next, out);
    else if (log.next !== null) out.footnote(`older commits: --after ${log.next}, or -n 0 for all`);
  }

  private renderHeading(item: LogItem, isLong: boolean, out: TextOutput): void {
    if (this.#printer !== null) return out.raw(this.#printer(item, out.style));
    const rowOf = (shown: LogItem) => logRows([shown], out.style, this.#showTime);
    const [subject = '', ...body] = (isLong ? item.msg?.split('\n') : undefined) ?? [];
    const text = rowOf(item)[0]?.at(-1);
    // A subject that doesn't fit its line goes below it.
    const isCut =
      out.style.isPlain &&
      item.run === undefined &&
      typeof text === 'string' &&
      !text.includes(subject);
    out.table(rowOf(isCut ? { ...item, msg: null } : item));
    for (const line of isCut ? [subject, ...body] : body)
      if (line.trim() !== '') out.prose`    ${line.trimEnd()}`;
  }

  /** A script that uses Git's spellings expects a line for each commit, and no other. */
  private get hasRemarks(): boolean {
    const { format, 'max-count': maxCount, after } = this.flags;
    // `--limit` and `--after` are wn's own, and their users need the cursor of the next page.
    const hasGitsCount = after === undefined && this.argv.some((word) => /^-n\d*$/.test(word));
    const isGitLike = maxCount !== undefined || hasGitsCount || this.#isRange;
    return format === undefined && (this.context.stdout.isTty || !isGitLike);
  }

  protected render({ items, total, next, graph }: LogResult, out: TextOutput): void {
    const printer = this.#printer;
    if (printer === null) out.table(logRows(items, out.style, this.#showTime, graph));
    else
      for (const [at, item] of items.entries())
        out.raw(`${graph?.[at] ?? ''} ${printer(item, out.style)}`);
    if (!this.hasRemarks) return;
    if (items.length === 0) out.line('no commits');
    if (out.style.isPlain) return this.renderLeftOut(next, out);
    const shown = items.reduce((sum, { run }) => sum + (run?.commits ?? 1), 0);
    renderNextPageHint({ items, total, next }, out, shown);
  }

  /** Says nothing if the user has asked for a number of commits. */
  private renderLeftOut(next: string | null, out: TextOutput): void {
    if ((this.flags['max-count'] ?? this.flags.limit ?? 0) > 0) return;
    if (next !== null) out.footnote('There are older commits. For all, add -n 0');
    const { rights, tag, run } = this.#hidden;
    const kinds = [rights > 0 && ['devices', 'rights'], tag > 0 && 'tags', run > 0 && 'runs'];
    const what = kinds
      .flatMap((kind) => kind || [])
      .join(', ')
      .replace(/, (\w+)$/, ' and $1');
    const hidden = countWithNoun(
      rights + tag + run,
      `change of ${what} is`,
      `changes of ${what} are`,
    );
    if (what !== '') out.footnote(say`${hidden} hidden: ${wn('log', { all: true })}`);
  }
}

function parsePattern(pattern: string, ignoresCase: boolean): RegExp {
  try {
    return new RegExp(pattern, ignoresCase ? 'mi' : 'm');
  } catch {
    throw new WnError('usage', `not a regular expression: ${pattern}`, {
      hint: 'to find a sign such as ( or +, put a backslash before it',
    });
  }
}

/** A commit's row in `--graph`. Each log has a column, and so has the strong log. */
function graphRow(replica: Replica, ref: TimelineCommit): GraphRow {
  if ('at' in ref) {
    const [older] = replica.strong.history.commits({ before: ref.at });
    return { log: STRONG_LOG_ID, parents: [], first: older === undefined };
  }
  const { history } = replica;
  const record = history.log(ref.log);
  const first = record?.firstSeq === ref.seq;
  const link = first ? (record.link?.log ?? null) : null;
  const parents = depsOf(replica, ref).flatMap((dep) => history.find(dep)?.log ?? []);
  return { log: ref.log, parents: link === null ? parents : [...parents, link], first };
}
