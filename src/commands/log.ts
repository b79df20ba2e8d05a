/** Lists commits, newest first. */
import { Args, Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { deviceNameOrShortKey, shortTime } from '../app/results/authorship.js';
import { autosavesText } from '../app/results/autosaves.js';
import { commitSummary, depsOf, type CommitSummary } from '../app/results/commit.js';
import { countWithNoun } from '../app/results/counted.js';
import { drawGraphRows, type GraphRow } from '../cli/render/graph.js';
import type { OutputCell } from '../cli/output.js';
import { opText, type OpResult } from '../app/results/operations.js';
import { type Page } from '../app/results/paging.js';
import { resolveRevision } from '../app/results/revision.js';
import { strongCommitSummary, type StrongCommitSummary } from '../app/results/strongCommit.js';
import { timeline, type TimelineCommit } from '../app/results/timeline.js';
import { showId } from '../core/model/ids.js';
import { STRONG_LOG_ID } from '../repo/fold/strong.js';
import type { Replica } from '../repo/replica.js';
import { pageFlags, renderNextPageHint } from '../cli/render/pages.js';

/**
 * With `--graph`, `deps` are heads of other logs that the author had received since the previous
 * commit.
 */
type LogItem = (CommitSummary | StrongCommitSummary) & {
  readonly deps?: readonly string[];
  /** Only for the text: the run of autosaves that this line stands for. */
  readonly run?: { readonly commits: number; readonly text: string };
};

interface LogResult extends Page<LogItem> {
  readonly graph?: readonly string[];
}

export default class Log extends WnCommand<typeof Log, LogResult> {
  static override readonly summary = 'List commits, newest first';
  static override readonly purpose = 'files';
  static override readonly description =
    'With a path, wn lists only commits that changed this path or something below it. You can ' +
    'name a deleted file by its last path, and a renamed one by an earlier path that no other ' +
    'file has now.\n\n' +
    'wn up commits each save. One line stands for a run of such autosaves from one device. Five ' +
    'minutes without a save end a run, and so does any other commit of that device. With --each, ' +
    '--graph or --json, wn lists every commit.\n\n' +
    'For a strong commit, the list also has its position in the strong log (index) and the values ' +
    'that it wrote.';
  static override readonly args = {
    path: Args.string({ description: 'Only commits that changed this path.' }),
  };
  static override readonly flags = {
    since: Flags.string({
      helpValue: 'REV',
      description: 'Only commits after this revision: "2h ago", a commit, …',
    }),
    author: Flags.string({
      helpValue: 'DEVICE',
      description: 'Only commits of this device: its name, or its did:key.',
    }),
    ...pageFlags,
    each: Flags.boolean({ description: 'List each autosave, and each part of a large change.' }),
    graph: Flags.boolean({ description: 'Draw which commits each device had seen.' }),
  };
  static override readonly examples = [
    'wn log --limit 10',
    'wn log docs/ --since "2d ago"',
    'wn log --author laptop',
  ];
  static override readonly result =
    '{items: [{commit, device, deviceName, seq, hlc, time, msg, ops, level, valid, index?, wrote?}], total, next}';
  static override readonly paged = true;

  protected async execute(): Promise<LogResult> {
    const repository = await this.repository();
    const { replica } = repository;
    const { since, author, limit, after, each, graph } = this.flags;
    const { path } = this.args;
    if (path !== undefined) await repository.flush();
    const nowMs = this.context.clock.wallMs();
    const options = {
      path: path === undefined ? undefined : repository.path(path),
      since: since === undefined ? undefined : await resolveRevision(replica, since, nowMs),
      author,
      limit,
      after,
      foldsRuns: !each && !graph && !this.context.json,
    };
    const page = await replica.progress.interruptible(() => timeline(replica, options));
    const items = page.items.map((listed): LogItem => {
      if ('at' in listed) return strongCommitSummary(replica, listed);
      const line = commitSummary(replica, listed);
      const { autosaves } = listed;
      if (autosaves !== undefined) {
        const text = autosavesText(replica, autosaves);
        return { ...line, run: { commits: autosaves.commits, text } };
      }
      return graph ? { ...line, deps: depsOf(replica, listed).map(showId) } : line;
    });
    const columns = graph
      ? drawGraphRows(page.items.map((listed) => graphRow(replica, listed)))
      : undefined;
    return { ...page, items, ...(columns && !this.context.json && { graph: columns }) };
  }

  protected render({ items, total, next, graph }: LogResult, out: TextOutput): void {
    const { style } = out;
    out.table(
      items.map((item, index): OutputCell[] => [
        ...(graph === undefined ? [] : [graph[index] ?? '']),
        style.yellow(item.commit.slice(0, 10)),
        style.dim(shortTime(item.time)),
        style.cyan(deviceNameOrShortKey(item.device, item.deviceName)),
        item.valid ? messageLine(item) : style.red(`${messageLine(item)} (void)`),
      ]),
    );
    if (items.length === 0) out.line('no commits');
    const shown = items.reduce((sum, { run }) => sum + (run?.commits ?? 1), 0);
    renderNextPageHint({ items, total, next }, out, shown);
  }
}

function messageLine(item: LogItem): string {
  const { msg, ops, run } = item;
  if (run !== undefined) return run.text;
  const first = msg?.split('\n', 1)[0] ?? '';
  if (item.level === 'strong') return strongText(item, first);
  if (first !== '') return first;
  const { part } = item;
  const count = countWithNoun(ops, 'operation');
  return part === true ? `(${count}, a part of the next)` : `(${count})`;
}

function strongText({ index, wrote, ops }: StrongCommitSummary, message: string): string {
  const [write] = wrote;
  // A write under a token releases its field in the same entry. That is no second change.
  const releases = wrote.filter((one) => one.op === 'release' && wrote.some(isWriteTo(one)));
  const others = ops - releases.length - 1;
  const more = others > 0 ? `, and ${others} more` : '';
  const what = write === undefined ? '' : `${write.path ?? ''} ${opText(write)}${more}`;
  return `${message === '' ? what : message} (strong ${index})`;
}

function isWriteTo({ path, field }: OpResult): (other: OpResult) => boolean {
  return (other) => other.op === 'field' && other.path === path && other['field'] === field;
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
