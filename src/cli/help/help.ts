/** Help as plain text. `wn X --help`, `wn help X` and the manual page show the same parts. */
import type { ArgDescription, CommandDescription, FlagDescription } from './describe.js';
import { gitPageSections } from '../git/page.js';
import { groupByPurpose } from '../purposes.js';
import { HELP_TOPICS, type HelpTopic } from '../helpTopics.js';

const WIDTH = 80;

/** `PATH…`, `[FILE]` */
export function argLabel(arg: ArgDescription): string {
  const name = arg.name.toUpperCase() + (arg.multiple === true ? '…' : '');
  return arg.required === true ? name : `[${name}]`;
}

/** `-m, --message M` */
export function flagLabel(flag: FlagDescription): string {
  const long = flag.allowNo === true ? `--[no-]${flag.name}` : `--${flag.name}`;
  const names = flag.char === undefined ? long : `-${flag.char}, ${long}`;
  return flag.type === 'boolean' ? names : `${names} ${flagValue(flag)}`;
}

function flagValue(flag: FlagDescription): string {
  return flag.helpValue ?? flag.options?.join('|') ?? flag.name.toUpperCase();
}

/** `wn mv FROM TO [flags]` */
export function usageLine(command: CommandDescription): string {
  const required = command.flags.filter((flag) => flag.required === true);
  const parts = [
    'wn',
    command.id,
    ...command.args.map(argLabel),
    ...required.map((flag) => `--${flag.name} ${flagValue(flag)}`),
  ];
  if (command.flags.some((flag) => !isGlobalFlag(flag) && flag.required !== true))
    parts.push('[flags]');
  if (command.trailing !== undefined) parts.push(`[-- ${command.trailing}…]`);
  return parts.join(' ');
}

export function flagHelpText(flag: FlagDescription): string {
  const notes: string[] = [];
  if (flag.options !== undefined && flag.helpValue !== undefined) {
    notes.push(`One of ${flag.options.join(', ')}.`);
  }
  if (flag.multiple === true) notes.push('May be repeated.');
  return [flag.description ?? '', ...notes].join(' ').trim();
}

export function argHelpText(arg: ArgDescription): string {
  const values = arg.options === undefined ? '' : ` One of ${arg.options.join(', ')}.`;
  return `${arg.description ?? ''}${values}`.trim();
}

export function isGlobalFlag(flag: FlagDescription): boolean {
  return flag.helpGroup === 'GLOBAL';
}

export function commandHelp(command: CommandDescription): string {
  const topics = HELP_TOPICS.filter(({ commands }) => commands.includes(command.id));
  const sections = [
    `wn ${command.id} - ${command.summary}`,
    section('EXAMPLES', command.examples.map((example) => `  $ ${example}`).join('\n')),
    section('STEP BY STEP', list(topics.map(({ name, summary }) => [`wn help ${name}`, summary]))),
    section('USAGE', `  ${usageLine(command)}`),
    section('DESCRIPTION', command.description && wrapParagraphs(command.description, 2)),
    section('ARGUMENTS', list(command.args.map((arg) => [argLabel(arg), argHelpText(arg)]))),
    section('FLAGS', flagList(command.flags.filter((flag) => !isGlobalFlag(flag)))),
    section('GLOBAL FLAGS', flagList(command.flags.filter(isGlobalFlag))),
    section('RESULT OF --json', command.result && wrapParagraphs(command.result, 2)),
  ];
  return `${sections.filter((text) => text !== '').join('\n\n')}\n`;
}

/** The commands that `wn help` lists without `--all`, by heading. They must fit in 30 lines. */
export const EVERYDAY: Readonly<Record<string, readonly string[]>> = {
  'FILES AND HISTORY': ['init', 'status', 'commit', 'log', 'diff', 'undo', 'restore', 'conflicts'],
  'OTHER MACHINES': [
    ...['clone', 'sync', 'up', 'schedule'],
    ...['member invite', 'member add', 'join', 'anchors add', 'doctor'],
  ],
};

/** The names and summaries of all that `wn help` explains besides commands. */
export const TOPIC_SUMMARIES: readonly (readonly [name: string, summary: string])[] = [
  ...HELP_TOPICS.map(({ name, summary }) => [name, summary] as const),
  ['git', 'See what differs from Git'],
  ['update', 'Install a newer version of wn'],
];

function overviewHead(version: string): readonly string[] {
  return [
    `wn ${version} - keeps a folder of plain files in sync across machines`,
    section('USAGE', '  wn [-C DIR] COMMAND [arguments] [flags]'),
  ];
}

function commandList(title: string, commands: readonly CommandDescription[]): string {
  const rows = commands.map(({ id, summary }) => [id, summary] as const);
  return section(title.toUpperCase(), list(rows, COMMAND_CHARS_MAX));
}

/** The text of `wn` and `wn help`. */
export function shortOverview(commands: readonly CommandDescription[], version: string): string {
  const groups = Object.entries(EVERYDAY).map(([title, ids]) =>
    commandList(
      title,
      ids.flatMap((id) => commands.filter((command) => command.id === id)),
    ),
  );
  const more = [
    'For a few lines that work, run wn help TOPIC. If you are new, take the first:',
    `  ${TOPIC_SUMMARIES.map(([name]) => name).join(' ')}`,
    'For a command’s examples, add --help. For all commands, run wn help --all.\n',
  ];
  return [...overviewHead(version), ...groups, more.join('\n')].join('\n\n');
}

/** The text of `wn help --all`. */
export function fullOverview(commands: readonly CommandDescription[], version: string): string {
  const groups = groupByPurpose(commands).map((group) => commandList(group.title, group.commands));
  return [
    ...overviewHead(version),
    ...groups.filter((group) => group !== ''),
    section('TOPICS', list(TOPIC_SUMMARIES, COMMAND_CHARS_MAX)),
    'For more, run wn help COMMAND or wn help TOPIC.\n',
  ].join('\n\n');
}

/** The text of `wn help remote`: the commands that begin with this word. */
export function subcommandsHelp(word: string, commands: readonly CommandDescription[]): string {
  const rows = commands.map((command): [string, string] => [usageLine(command), command.summary]);
  return `${section(`wn ${word}`, list(rows))}\n`;
}

/** The text of `wn help ci` and the like. */
export function topicHelp({ name, summary, blocks }: HelpTopic): string {
  const texts = blocks.map((block) =>
    typeof block === 'string'
      ? wrapParagraphs(block, 0)
      : block.map((line) => `  ${line.replaceAll('\n', '\n        ')}`).join('\n'),
  );
  return `${[`wn help ${name} - ${summary}`, ...texts].join('\n\n')}\n`;
}

/** The text of `wn help update`. The installed package has no guides, so hints point here. */
export function updateHelp(version: string): string {
  const steps = list([
    ['1.', 'Read the steps for each release after yours in CHANGELOG.md, in the repository of wn.'],
    [
      '2.',
      'On each machine, install the new version: npm install -g --prefix ~/.local --allow-git=root GIT-URL#TAG',
    ],
    [
      '',
      'Or run npm pack in a checkout, and install the file that it names: npm install -g --prefix ~/.local ./FILE',
    ],
    ['', 'If wn is installed in another folder than ~/.local/bin, give that prefix.'],
    ['', 'For a copy that ssh reaches, it is enough to run here: wn clone . HOST:DIR --install'],
    ['3.', 'Restart servers and workers, and anchors one after the other.'],
    ['4.', 'Run wn sync. To see which devices still run another version: wn doctor'],
  ]);
  return `This is version ${version}. An update keeps your files, history and keys.\n\n${section('TO UPDATE', steps)}\n`;
}

const GIT_INTRO: string =
  'Type Git’s commands as you know them. Where wn has the idea, they work. Otherwise wn ' +
  'changes nothing, and names a way that does.\n\n' +
  'Three things differ. There is no staging area: a commit takes all changes, or the paths that ' +
  'you name. There are no branches: each copy merges whatever it receives. And history is never ' +
  'rewritten: a new commit takes an old one back.';

/** Only the everyday lines, by heading. `GIT_SPELLINGS` answers all others when they are typed. */
const GIT_DIFFERENCES: Readonly<Record<string, readonly (readonly [git: string, text: string])[]>> =
  {
    'THESE WORK, BUT DIFFER': [
      ['commit, commit -a', 'Also takes new files.'],
      ['rm, mv', 'Commits at once.'],
      [
        'pull',
        'Never stops halfway, and keeps uncommitted edits. To see what is left to choose: wn conflicts',
      ],
      ['push', 'Sends all commits and tags. To pull, too: wn sync'],
      ['fetch', 'Only lists what would come.'],
      [
        'reset HEAD~1',
        'Takes back your last commit by a new one, and keeps your files. Refuses an unsent commit that adds a file or lines.',
      ],
      ['reset --hard REV', 'Puts back only your files, and refuses in the same case.'],
      [
        'restore PATH',
        'Keeps the dropped edit for 7 days. To have it back: wn restore FILE --saved',
      ],
      [
        'config user.name NAME',
        'Renames this device, because commits carry the name of their device.',
      ],
    ],
    'IN PLACE OF THESE': [
      ['add', 'To commit only some files: wn commit PATH'],
      ['commit --amend', 'Commit again. A commit’s message stays as it is.'],
      ['branch, switch', 'Try things in a second copy: wn clone . ../copy'],
      ['merge, rebase', 'To merge the work of others: wn pull'],
      ['stash', 'You can pull with uncommitted edits.'],
      ['checkout --ours', 'To see both versions and choose: wn conflicts'],
      [
        'rm --cached',
        'Put the name into .wnignore. The file stops syncing, and stays on each device.',
      ],
      ['filter-repo', 'To erase a file from all copies, see wn help purge.'],
      ['init --bare', 'Any copy can be the hub: wn clone . HOST:DIR'],
      ['sparse-checkout', 'To have only one folder in this copy: wn config receive.only FOLDER'],
      ['lfs', 'wn stores large files by itself.'],
    ],
  };

/** The text of `wn help git`. It must fit on two screens. */
export function gitOverview(): string {
  const labelChars = Math.max(
    ...Object.values(GIT_DIFFERENCES).flatMap((rows) => rows.map(([git]) => git.length)),
  );
  const more =
    'status, log, diff, show, blame and tag take Git’s common flags. For all spellings of one ' +
    'command, add its name, as in wn help git reset.';
  return `${[
    'Coming from Git',
    wrapParagraphs(GIT_INTRO, 0),
    ...Object.entries(GIT_DIFFERENCES).map(([title, rows]) =>
      section(title, list(rows, labelChars)),
    ),
    wrapParagraphs(more, 0),
  ].join('\n\n')}\n`;
}

/** The text of `wn help git reset` and the like. Null if no row is about that command of Git's. */
export function gitHelp(command: string): string | null {
  const sections = gitPageSections(command).map(([title, rows]) => {
    const entries = rows.map(({ git, runs, text }) => {
      const lines = git.map((line) => wrapWords(line.split(' '), WIDTH - 2).replace(/^/gm, '  '));
      const answer = [runs && `runs ${runs}`, text].filter(Boolean).join('; ');
      return [...lines, wrapParagraphs(answer, 6)].join('\n');
    });
    return section(title.toUpperCase(), entries.join('\n'));
  });
  return sections.length === 0 ? null : `${sections.join('\n\n')}\n`;
}

function section(title: string, body: string | undefined): string {
  return body === undefined || body === '' ? '' : `${title}\n${body}`;
}

function flagList(flags: readonly FlagDescription[]): string {
  return list(
    flags.map((flag) => [
      flag.char === undefined ? `    ${flagLabel(flag)}` : flagLabel(flag),
      flagHelpText(flag),
    ]),
  );
}

const LABEL_CHARS_MAX = 28;
/** `quarantine adopt` */
const COMMAND_CHARS_MAX = 16;

/**
 * Labels in a column with wrapped texts beside them. The text of a long label starts on the next
 * line. `labelChars` is the least width of the column.
 */
function list(rows: readonly (readonly [label: string, text: string])[], labelChars = 0): string {
  const fitting = rows.map(([label]) => label.length).filter((width) => width <= LABEL_CHARS_MAX);
  const column = Math.max(labelChars, ...fitting) + 4;
  return rows
    .map(([label, text]) => {
      const wrapped = wrapParagraphs(text, column);
      if (text === '') return `  ${label}`;
      return label.length + 4 > column
        ? `  ${label}\n${wrapped}`
        : `  ${label}${wrapped.slice(label.length + 2)}`;
    })
    .join('\n');
}

export function paragraphsOf(text: string): readonly string[] {
  return text.split(/\n{2,}/);
}

/** A paragraph with indented lines is a list, whose lines stay as they are. */
export function isListParagraph(paragraph: string): boolean {
  return /^ /m.test(paragraph);
}

/** Any space, except in `wn help TOPIC`, which a reader must recognize as one command. */
const LINE_BREAK = /(?<!\bwn help|\bwn(?= help))\s+/;

/** Wraps paragraphs to the page's width. Keeps lists as they are. */
export function wrapParagraphs(text: string, indent: number): string {
  const margin = ' '.repeat(indent);
  return paragraphsOf(text)
    .map((paragraph) =>
      isListParagraph(paragraph)
        ? paragraph.replace(/^/gm, margin)
        : wrapWords(paragraph.split(LINE_BREAK), WIDTH - indent).replace(/^/gm, margin),
    )
    .join('\n\n');
}

/** Fills lines with at most `width` characters, except for longer words. */
export function wrapWords(words: readonly string[], width: number): string {
  const lines: string[] = [];
  let line = '';
  for (const word of words) {
    if (line !== '' && line.length + 1 + word.length > width) {
      lines.push(line);
      line = word;
    } else {
      line = line === '' ? word : `${line} ${word}`;
    }
  }
  return [...lines, line].join('\n');
}
