/** The questions that scripts ask Git's `rev-parse`. */
import { commitOfRevision } from '../app/results/revision.js';
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import { revisionArgument } from '../cli/options/revisionArgument.js';
import { idOfCommit, idOfMoment } from '../app/results/revisionId.js';
import { wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { SHORT_ID_CHARS } from '../tree/history/undoMessage.js';

interface RevParseResult {
  readonly value: string;
}

export default class RevParse extends WnCommand<typeof RevParse, RevParseResult> {
  static override readonly summary = 'Print a commit’s id, or the workspace’s folder';
  static override readonly description =
    'The id of HEAD changes whenever a commit changes a file. If the author of the newest commit ' +
    'lacked an older one, it has several parts. Other devices accept it as a revision, too.';
  static override readonly hidden = true;
  static override readonly args = {
    rev: Args.string({ description: 'A revision. Default: this device’s newest commit.' }),
  };
  static override readonly flags = {
    short: Flags.boolean({ description: 'Print the id as wn log does.' }),
    verify: Flags.boolean({
      description: 'Has no effect: an unknown revision is always an error.',
    }),
    'show-toplevel': Flags.boolean({ description: 'Print the top folder of the workspace.' }),
    'is-inside-work-tree': Flags.boolean({ description: 'Print true, or fail outside of one.' }),
  };
  static override readonly result = '{value}';

  protected async execute(): Promise<RevParseResult> {
    const { replica, location } = await this.flushedRepository();
    if (this.flags['show-toplevel']) return { value: location.root };
    if (this.flags['is-inside-work-tree']) return { value: 'true' };
    const { rev = '@' } = this.args;
    const revision = await revisionArgument(this.context, replica, rev);
    const commit = commitOfRevision(revision);
    const chars = this.flags.short ? SHORT_ID_CHARS : undefined;
    // No id names a release, whose parts come from several moments.
    const namesFiles = revision.isByPosition === true || (revision.tag && !revision.parts);
    const value =
      (namesFiles ? idOfMoment(replica, revision, chars) : null) ??
      (commit && idOfCommit(replica, commit).slice(0, chars));
    if (value !== null) return { value };
    throw new WnError('usage', `${rev} names no single commit`, { hint: say`see: ${wn('log')}` });
  }

  protected render({ value }: RevParseResult, out: TextOutput): void {
    out.line`${value}`;
  }
}
