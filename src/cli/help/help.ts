/** Help as plain text. `wn X --help`, `wn help X` and the manual page show the same parts. */
import type { ArgDescription, CommandDescription, FlagDescription } from './describe.js';
import { GLOBAL_FLAGS_HELP_GROUP } from '../flags.js';
import { GIT_PAGE_INTRO, gitPageSections } from '../git/page.js';
import { groupByPurpose } from '../purposes.js';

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
  return flag.helpGroup === GLOBAL_FLAGS_HELP_GROUP;
}

export function commandHelp(command: CommandDescription): string {
  const sections = [
    `wn ${command.id} - ${command.summary}`,
    section('USAGE', `  ${usageLine(command)}`),
    section('DESCRIPTION', command.description && wrapParagraphs(command.description, 2)),
    section('ARGUMENTS', list(command.args.map((arg) => [argLabel(arg), argHelpText(arg)]))),
    section('FLAGS', flagList(command.flags.filter((flag) => !isGlobalFlag(flag)))),
    section('GLOBAL FLAGS', flagList(command.flags.filter(isGlobalFlag))),
    section('RESULT OF --json', command.result && wrapParagraphs(command.result, 2)),
    section('EXAMPLES', command.examples.map((example) => `  $ ${example}`).join('\n')),
  ];
  return `${sections.filter((text) => text !== '').join('\n\n')}\n`;
}

const FIRST_STEPS: readonly (readonly [command: string, text: string])[] = [
  ['wn init', 'Make the current folder a workspace.'],
  ['wn commit', 'Record your changes.'],
  ['wn clone . HOST:DIR', 'Make a copy on a server, by SSH.'],
  ['wn sync', 'Exchange changes between the copies.'],
  ['wn up', 'Or sync each save by itself from now on.'],
];

const STEPS_WITH_ANCHORS: typeof FIRST_STEPS = [
  ['wn anchor', 'Run a server that is always there, on each of 3 hosts.'],
  ['wn anchors add URL', 'Let it keep the workspace, and vote on strong commits.'],
  ['wn commit --strong', 'Commit so that only one of several racing writers wins.'],
  ['wn schedule', 'Sync by cron.'],
];

/** One way for each need. `docs/reference/ways-in.md` has the others. */
const WAYS_IN: typeof FIRST_STEPS = [
  ['wn member invite', 'Your next device, which runs wn join with the invitation.'],
  ['wn pair', 'The same without a server, by four words.'],
  ['wn member add NAME', 'A colleague, who runs wn join with the invitation.'],
  ['wn member add NAME --ci', 'A CI system. Its jobs give the secret to --ticket.'],
  ['wn help members', 'Change roles, remove members, and hand over.'],
];

/** The commands that `wn help` lists without `--all`. */
export const EVERYDAY = new Set([
  ...['init', 'status', 'commit', 'log', 'show', 'blame', 'diff', 'undo', 'restore', 'conflicts'],
  ...['clone', 'sync', 'remote add', 'schedule', 'up', 'down', 'pair', 'member add', 'join'],
  ...['list', 'set', 'claim', 'release', 'board', 'backup', 'anchors status', 'doctor'],
]);

/** The text of `wn` and `wn help`. */
export function shortOverview(commands: readonly CommandDescription[], version: string): string {
  const everyday = commands.filter(({ id }) => EVERYDAY.has(id));
  return `${fullOverview(everyday, version)}If you know Git, run wn help git. For all commands, run wn help --all.\n`;
}

/** The text of `wn help --all`. */
export function fullOverview(commands: readonly CommandDescription[], version: string): string {
  const groups = groupByPurpose(commands).map((group) => {
    const rows = group.commands.map(({ id, summary }): [string, string] => [id, summary]);
    return section(group.title.toUpperCase(), list(rows, COMMAND_CHARS_MAX));
  });
  return [
    `wn ${version} - keeps a folder of plain files in sync across machines`,
    section('USAGE', '  wn [-C DIR] COMMAND [arguments] [flags]'),
    section('FIRST STEPS', list(FIRST_STEPS)),
    section('LET OTHERS IN', list(WAYS_IN)),
    section('ANCHORS AND CRON', list(STEPS_WITH_ANCHORS)),
    ...groups.filter((group) => group !== ''),
    'For more about a command, run wn help COMMAND.\n',
  ].join('\n\n');
}

/** The text of `wn help remote`: the commands that begin with this word. */
export function topicHelp(topic: string, commands: readonly CommandDescription[]): string {
  const rows = commands.map((command): [string, string] => [usageLine(command), command.summary]);
  return `${section(`wn ${topic}`, list(rows))}\n`;
}

/** The text of `wn help update`. The installed package has no guides, so hints point here. */
export function updateHelp(version: string): string {
  const steps = list([
    ['1.', 'Read the upgrade steps in CHANGELOG.md, in the repository of wn.'],
    ['2.', 'On each machine, install the new release: npm install -g --allow-git=root GIT-URL#TAG'],
    [
      '',
      'Or run npm pack in a checkout, and install the file that it names: npm install -g ./FILE',
    ],
    ['', 'For a copy that ssh reaches, it is enough to run here: wn clone . HOST:DIR --install'],
    ['3.', 'Restart servers and workers, and anchors one after the other.'],
    ['4.', 'Run wn sync. To see which devices still run another version: wn doctor'],
  ]);
  return `This is version ${version}. An update keeps your files, history and keys.\n\n${section('TO UPDATE', steps)}\n`;
}

/** The text of `wn help git`, or its part about one of Git's commands. */
export function gitHelp(command?: string): string {
  const sections = gitPageSections(command).map(([title, rows]) => {
    const entries = rows.map(({ git, runs, text }) => {
      const lines = git.map((line) => wrapWords(line.split(' '), WIDTH - 2).replace(/^/gm, '  '));
      const answer = [runs && `runs ${runs}`, text].filter(Boolean).join('; ');
      return [...lines, wrapParagraphs(answer, 6)].join('\n');
    });
    return section(title.toUpperCase(), entries.join('\n'));
  });
  const intro = command === undefined ? ['Coming from Git', wrapParagraphs(GIT_PAGE_INTRO, 0)] : [];
  return `${[...intro, ...sections].join('\n\n')}\n`;
}

/** The text of `wn help members`. */
export function membersHelp(): string {
  const about =
    'A member is a person, a CI system or an anchor, with a name, a role and any number of ' +
    'devices. A membership doesn’t depend on who granted it. One person with a few devices ' +
    'needs none of this: use wn pair.';
  const roles = list([
    ['reader', 'Reads everything.'],
    ['writer', 'Also changes files, claims, and makes strong commits.'],
    ['admin', 'Also manages readers, writers, CI systems and anchors.'],
    ['owner', 'Also manages admins, and votes on owners and on the recovery key.'],
  ]);
  const steps = MEMBER_STEPS.map(([goal, ...lines]) =>
    [`  ${goal}`, ...lines.map((line) => `    $ ${line}`)].join('\n'),
  );
  const votes =
    'More than half of the owners must agree to make an owner, to remove another one, and to replace the ' +
    'recovery key. Each runs the same command. Until enough have, it exits with 4 and names ' +
    'those who can still vote.';
  const sections = [
    wrapParagraphs(about, 0),
    section('ROLES', roles),
    section('STEPS', steps.join('\n')),
  ];
  return `${[...sections, section('VOTES', wrapParagraphs(votes, 2))].join('\n\n')}\n`;
}

const MEMBER_STEPS: readonly (readonly string[])[] = [
  ['Begin. This shows the result first, and asks.', 'wn member init'],
  [
    'Add a person, who runs the second line.',
    'wn member add ben --out ../ben.invitation',
    'wn join ben.invitation',
  ],
  ['Add a device of your own, on which you run the second line.', 'wn pair', 'wn join WORDS'],
  [
    'Add a CI system. Store the file’s line as its secret.',
    'wn member add ci --ci --out ../ci.ticket',
  ],
  [
    'Replace its secret. Store the new one before the second line.',
    'wn member invite ci --out ../new.ticket',
    'wn member set ci --end-old-secrets',
  ],
  ['Add an anchor.', 'wn anchors add ADDRESS'],
  [
    'Shut out a stolen device, with all that it did since the theft.',
    'wn device revoke NAME --since TIME',
  ],
  ['Change a role.', 'wn member set ben --role admin'],
  ['Remove a person with all devices.', 'wn member remove ben'],
  [
    'Hand over: ann, the only owner, runs both lines.',
    'wn member set ben --role owner',
    'wn member remove ann',
  ],
  [
    'Replace the recovery key, so that the old one is worthless.',
    'wn member recovery-key --out ../new.recovery',
  ],
];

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

/** Wraps paragraphs to the page's width. Keeps lists as they are. */
export function wrapParagraphs(text: string, indent: number): string {
  const margin = ' '.repeat(indent);
  return paragraphsOf(text)
    .map((paragraph) =>
      isListParagraph(paragraph)
        ? paragraph.replace(/^/gm, margin)
        : wrapWords(paragraph.split(/\s+/), WIDTH - indent).replace(/^/gm, margin),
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
