/** Shows who last changed each line of a file. */
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import { authorText } from '../app/results/authorship.js';
import { blame, type BlameResult, type Credit } from '../app/history/blame.js';
import { lineOfFile, styleFor, type StyledText } from '../cli/output.js';
import { stateAtMoment } from '../repo/past/api.js';
import type { Repository } from '../app/workspace/repository.js';
import { formatFlags } from '../cli/options/historyCommand.js';
import { gitDatePrinter, type DatePrinter } from '../core/text/gitDate.js';
import { asTyped, wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { readRevisionWord } from '../cli/options/historyWords.js';
import { revisionUpTo } from '../cli/options/revisionArgument.js';
import { commitCells, cutToWidth, roomAfter } from '../cli/render/logLine.js';
import { commandName } from '../core/hints/commandName.js';
import { fetchWholeTexts } from '../app/remotes/oldVersions.js';
import { FETCH_OLD_VERSIONS } from '../app/results/oldVersions.js';
import { wholeVersionsOf } from '../repo/upkeep/api.js';
import { entryThroughRenames } from '../tree/paths/followRenames.js';
import { mayHaveWholeTexts } from '../tree/text/rewrites.js';
import { OldMerges } from '../tree/versions/oldMerges.js';

export default class Blame extends WnCommand<typeof Blame, BlameResult> {
  static override readonly summary = 'Show who wrote each line of a file, and when';
  static override readonly purpose = 'files';
  static override readonly description =
    'For each committed line, including the fields in the front matter, wn shows the commit that ' +
    'changed it last, with its time and device. wn show COMMIT shows that change. To find a line ' +
    'that is gone, use wn log -S TEXT.\n\n' +
    'Renames, merges and changes of line ends take no credit. If a merge has joined the edits of ' +
    'two devices in one line, wn names the later edit.';
  static override readonly args = {
    file: Args.string({
      required: true,
      multiple: true,
      description: 'A text file. A revision may come before it, in the place of --at.',
    }),
  };
  static override readonly flags = {
    at: Flags.revision({ description: 'Take the file as it was at this revision.' }),
    lines: Flags.string({
      char: 'L',
      helpValue: 'FIRST,LAST',
      description: 'Only these lines, such as 10,20 or 10,+3. Without LAST, up to the end.',
    }),
    'ignore-all-space': Flags.boolean({ char: 'w', hidden: true }),
    date: formatFlags.date,
    fields: Flags.boolean({ description: 'Show the fields instead of the lines.' }),
  };
  static override readonly examples = [
    'wn blame party.md',
    'wn blame HEAD~3 -- party.md',
    'wn blame party.md -L 10,20 --at "2d ago"',
    'wn blame tasks/7.md --fields',
  ];
  static override readonly result =
    '{path, lines: [{line, text, commit, device, deviceName, member?, hlc, time, subject}], fields: [{field, value, commit, …}]}';
  static override readonly paged = true;

  #showTime: DatePrinter | undefined;

  protected async execute(): Promise<BlameResult> {
    const { date } = this.flags;
    if (date !== undefined) this.#showTime = gitDatePrinter(date, this.context.clock.wallMs());
    if (this.flags['ignore-all-space'])
      await this.notice(
        `${commandName('blame')} ignores only changes of line ends, so an indented line counts as changed`,
      );
    const [first, last] = parseLineRange(this.flags.lines ?? '1');
    const repository = await this.flushedRepository();
    const { replica, work } = repository;
    const { file, at } = await this.fileAndRevision(repository);
    const path = repository.path(file);
    const moment = await revisionUpTo(this.context, replica, at ?? '@');
    const state = at === undefined ? replica : await stateAtMoment(replica, moment);
    const entry = entryThroughRenames(state, repository.path(file, state.view));
    if (entry === null) {
      const when = at === undefined ? '' : ` at ${at}`;
      throw new WnError('not_found', `no committed file ${file}${when}`, {
        hint: say`commit a new file first; for an old one, take a commit for --at from: ${wn('log', [asTyped(file)])}`,
      });
    }
    const versions = mayHaveWholeTexts(replica, entry.node)
      ? wholeVersionsOf(replica, entry.node)
      : [];
    if (!(await fetchWholeTexts(this.context, repository, versions))) {
      throw new WnError(
        'unreachable',
        `old versions of ${file} aren’t here, so its lines can’t be traced`,
        {
          hint: say`when a remote is in reach: ${FETCH_OLD_VERSIONS}`,
        },
      );
    }
    const oldMerges = new OldMerges(replica);
    const result = await replica.progress.interruptible(() =>
      blame(replica, entry, moment, oldMerges),
    );
    await oldMerges.save();
    if (at === undefined && !this.context.json && (await work.status([path])).changes.length > 0)
      await this.notice(
        say`${styleFor(this.context).path(path)} has uncommitted changes, which aren’t shown here: ${wn('diff')}`,
      );
    return { ...result, lines: result.lines.slice(first - 1, last) };
  }

  /** As in Git, the revision may come before or after the file. */
  private async fileAndRevision(
    repository: Repository,
  ): Promise<{ readonly file: string; readonly at: string | undefined }> {
    const [first = '', second, third] = [this.args.file].flat();
    if (second === undefined) return { file: first, at: this.flags.at };
    if (third === undefined && this.flags.at === undefined) {
      const read = (word: string) => readRevisionWord(this.context, repository, word);
      if ((await read(first)) !== null) return { file: second, at: first };
      if ((await read(second)) !== null) return { file: first, at: second };
    }
    throw new WnError('usage', `${commandName('blame')} takes one file, and at most one revision`, {
      hint: 'run it once for each file',
    });
  }

  protected render({ lines, fields }: BlameResult, out: TextOutput): void {
    const { style } = out;
    const cellsOf = (credit: Credit): readonly StyledText[] =>
      commitCells(credit, authorText(credit), style, this.#showTime ?? style.when);
    const digits = String(lines.at(-1)?.line).length;
    const starts = this.flags.fields
      ? fields.map(cellsOf)
      : lines.map((one) => [...cellsOf(one), style.dim(String(one.line).padStart(digits))]);
    const room = roomAfter(starts, style);
    const texts = this.flags.fields
      ? fields.map(({ field, value }) => cutToWidth(`${field}: ${JSON.stringify(value)}`, room))
      : lines.map(({ text }) =>
          lineOfFile(style.isPlain ? cutToWidth(text.replaceAll('\t', '    '), room) : text),
        );
    out.table(starts.map((start, at) => [...start, texts[at]!]));
  }
}

function parseLineRange(text: string): readonly [first: number, last: number] {
  const [, start, plus, end] = /^(\d+)(?:,(?:(\+?)(\d+))?)?$/.exec(text) ?? [];
  const first = Number(start);
  const last = Number(end ?? Infinity) + (plus === '+' ? first - 1 : 0);
  if (first >= 1 && last >= first) return [first, last];
  throw new WnError('usage', `not a range of lines: ${text}`, {
    hint: 'write the first and the last line, counted from 1: -L 10,20',
  });
}
