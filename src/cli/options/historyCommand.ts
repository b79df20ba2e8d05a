/** The base of the commands that print changes, and the flags that they share with Git. */
import type { Interfaces } from '@oclif/core';
import type { CommandEnding } from '../../app/workspace/outcome.js';
import type { FileDiff } from '../../tree/history/compare.js';
import { Flags, WnCommand, WnError, type DeclaredArgsAndFlags } from '../command.js';
import { colourStyle, PLAIN_STYLE } from '../output.js';
import { LIST_FORMS, type ChangeView } from '../render/changeView.js';
import { CHANGE_LETTERS } from '../render/changes.js';
import { expandGitShorthands } from './gitShorthands.js';

/** Takes flags of Git that ask for what wn does anyway, or only for another look. */
export function idleFlag(aliases: readonly string[], char?: 'M' | 'E') {
  return Flags.boolean({ hidden: true, aliases: [...aliases], ...(char && { char }) });
}

export const changeFlags = {
  patch: Flags.boolean({
    char: 'p',
    charAliases: ['u'],
    description: 'Show the changed lines and fields.',
  }),
  'no-patch': Flags.boolean({ char: 's', description: 'Leave the changed lines out.' }),
  stat: Flags.boolean({
    aliases: ['summary', 'compact-summary'],
    description: 'List the changed files, with fields and numbers of lines.',
  }),
  numstat: Flags.boolean({ description: 'List added lines, removed lines and path, with tabs.' }),
  shortstat: Flags.boolean({ description: 'Only count the changed files and lines.' }),
  'name-only': Flags.boolean({ description: 'List only the paths of the changed files.' }),
  'name-status': Flags.boolean({ description: 'List each path after A, M, D or R.' }),
  null: Flags.boolean({ char: 'z', description: 'End listed paths with a null byte.' }),
  'diff-filter': Flags.string({
    helpValue: 'AMDR',
    description:
      'Only added, modified, deleted or renamed files, or U for conflicts. A small letter leaves them out.',
  }),
  unified: Flags.integer({
    char: 'U',
    min: 0,
    helpValue: 'N',
    description: 'Show N lines around each change (3).',
  }),
  'ignore-all-space': Flags.boolean({ char: 'w', description: 'Ignore white space in lines.' }),
  'ignore-space-change': Flags.boolean({
    char: 'b',
    description: 'Ignore changes in the amount of white space.',
  }),
  'ignore-space-at-eol': Flags.boolean({ hidden: true }),
  'word-diff': Flags.boolean({ description: 'Show changes as [-old-]{+new+} within the lines.' }),
  'color-words': Flags.boolean({ hidden: true }),
  color: Flags.option({ hidden: true, options: ['always', 'never', 'auto'] as const })(),
  exact: Flags.boolean({
    description: 'Don’t escape control characters in a patch that goes to a file or a pipe.',
  }),
  'no-renames': Flags.boolean({ description: 'Show a renamed file as deleted and added.' }),
  'find-renames': idleFlag(
    ['no-ext-diff', 'no-textconv', 'patience', 'histogram', 'minimal', 'color-moved', 'binary'],
    'M',
  ),
};

export const formatFlags = {
  oneline: Flags.boolean({
    description: 'Only the first line of a message, even with -p or --stat.',
  }),
  format: Flags.string({
    aliases: ['pretty'],
    helpValue: 'FORMAT',
    description: 'Print each commit as Git does: oneline, medium, or a text such as "%h %an %s".',
  }),
  date: Flags.string({
    helpValue: 'FORM',
    description: 'Print times as relative, short, iso, iso-strict, rfc, unix or format:%d.%m.%Y.',
  }),
  'abbrev-commit': Flags.boolean({ hidden: true }),
  decorate: idleFlag(['no-decorate', 'no-merges', 'first-parent', 'date-order', 'topo-order']),
};

export abstract class HistoryCommand<Class extends DeclaredArgsAndFlags, Result> extends WnCommand<
  Class,
  Result
> {
  static override readonly purpose = 'files';
  static override readonly paged = true;

  override run(): Promise<CommandEnding<Result>> {
    const { flags, baseFlags } = this.constructor as typeof WnCommand;
    this.argv = expandGitShorthands(this.argv, { ...baseFlags, ...flags });
    return super.run();
  }

  /** Reads `changeFlags`, and applies `--color`. `isPatchUsual` says what no flag at all means. */
  protected async changeView(isPatchUsual: boolean): Promise<ChangeView> {
    const flags = this.flags as unknown as Interfaces.InferredFlags<typeof changeFlags>;
    const isColoured = flags.color === 'always' || flags['color-words'];
    if (isColoured) this.context = { ...this.context, style: await colourStyle() };
    if (flags.color === 'never') this.context = { ...this.context, style: PLAIN_STYLE };
    const list = LIST_FORMS.find((form) => flags[form]) ?? null;
    const words = flags['color-words'] ? 'colours' : flags['word-diff'] ? 'marks' : undefined;
    const wantsPatch = flags.patch || flags.unified !== undefined || words !== undefined;
    const hasOnlyNames = list?.startsWith('name-') === true;
    const ignoredSpace = flags['ignore-all-space']
      ? 'all'
      : flags['ignore-space-change']
        ? 'amount'
        : flags['ignore-space-at-eol']
          ? 'trailing'
          : undefined;
    return {
      list,
      patch: !flags['no-patch'] && !hasOnlyNames && (wantsPatch || (isPatchUsual && list === null)),
      isTty: this.context.stdout.isTty || isColoured || words !== undefined,
      exact: flags.exact,
      endsWithNull: flags.null,
      splitsMoves: flags['no-renames'],
      words,
      hunks: { context: flags.unified, ignoredSpace },
      kinds: flags['diff-filter'] === undefined ? undefined : parseKinds(flags['diff-filter']),
    };
  }
}

/** Git's other letters name changes that wn never reports, such as copies. */
function parseKinds(letters: string): readonly FileDiff['change'][] {
  if (!/^[ACDMRTUXB]+$/i.test(letters)) {
    throw new WnError('usage', `not a filter of changes: ${letters}`, {
      hint: 'write A for added, M for modified, D for deleted and R for renamed files',
    });
  }
  const hasCapital = letters !== letters.toLowerCase();
  return (Object.keys(CHANGE_LETTERS) as FileDiff['change'][]).filter((kind) => {
    const letter = CHANGE_LETTERS[kind];
    return (!hasCapital || letters.includes(letter)) && !letters.includes(letter.toLowerCase());
  });
}
