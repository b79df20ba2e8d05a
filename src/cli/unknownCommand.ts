/** The error for a word that is no command. Its hint leads to the command or topic that was meant. */
import { WnError } from '../core/errors.js';
import { findHelpTopic, HELP_TOPICS } from './helpTopics.js';
import { nearestWord } from './suggest.js';
import type { CommandTable } from './table.js';
import { asTyped, withCommandName, wn } from '../core/hints/commandLine.js';
import { joinTexts, say, type TypedCommandLine, type UserText } from '../core/phrase.js';
import { splitTypedLine } from './typedLine.js';

/** Words of other programs, and common aliases. `sameAs` names a command that takes the same arguments. */
const OTHER_WORDS: readonly (readonly [words: string, hint: UserText, sameAs?: string])[] = [
  ['cat', wn('show', ['PATH']), 'show'],
  ['ci', say`to commit: ${wn('commit')}; for pipelines: ${wn('help', ['ci'])}`],
  ['co', say`to drop your edits: ${wn('restore', { discard: true }, [asTyped('PATH')])}`],
  ['delete del remove', wn('rm', [asTyped('PATH')]), 'rm'],
  ['ls', wn('list'), 'list'],
  ['move rename', wn('mv', [asTyped('FROM'), asTyped('TO')]), 'mv'],
  ['st stat info', wn('status'), 'status'],
  ['save snapshot', wn('commit'), 'commit'],
  ['history', wn('log'), 'log'],
  ['search find', say`to list the files that have a word: ${wn('list', ['WORD'])}`],
  [
    'ignore exclude',
    say`put the name into .wnignore; to see what is ignored: ${wn('status', { ignored: true })}`,
  ],
  ['resolve resolved', say`to see both versions and choose: ${wn('conflicts')}`],
  [
    'lock',
    say`to lock a file while a command runs: ${wn('claim', [asTyped('PATH')], { '--': 'COMMAND' })}`,
  ],
  ['unlock unclaim', say`to give up a claim: ${wn('release', [asTyped('PATH')])}`],
  ['done finish', say`to finish a task: ${wn('close', [asTyped('PATH')])}`],
  ['daemon', say`to sync in the background: ${wn('up')}`],
  ['stop', say`to stop syncing in the background: ${wn('down')}`],
  ['check repair fix', say`to find out what is wrong: ${wn('doctor')}`],
  ['whoami', wn('id')],
  ['login', say`wn has no accounts; to add this device, see ${wn('help', ['devices'])}`],
  [
    'update upgrade',
    say`for the changes of others: ${wn('sync')}; for a newer program: ${wn('help', ['update'])}`,
  ],
];

/** `leading` are the global flags before the command. */
export function unknownCommand(
  table: CommandTable,
  leading: readonly string[],
  [first = '', ...rest]: readonly string[],
): WnError {
  const [second] = rest;
  const typed = (words: readonly string[]): TypedCommandLine =>
    splitTypedLine([...leading, ...words], { directory: { type: 'option', char: 'C' } });
  const below = table.below(first);
  if (below.length === 0) {
    const lineWith = (id: string): UserText => withCommandName(id, typed(rest));
    const sameAs = rest.length === 0 ? undefined : findOtherWord(first)?.[2];
    const hint = sameAs === undefined ? hintFor(table, first, lineWith) : lineWith(sameAs);
    return new WnError('usage', `no command: ${first}`, { hint });
  }
  const message =
    second === undefined || second.startsWith('-')
      ? `wn ${first} needs one of: ${below.join(', ')}`
      : `no command: ${first} ${second}`;
  const near = nearestWord(second ?? '', below);
  const guess = commandOfTwinTopic(table.ids, first, second) ?? (near && `${first} ${near}`);
  const hint =
    guess === undefined
      ? say`see ${helpOn(first)}`
      : say`did you mean ${withCommandName(guess, typed(rest.slice(1)))}?`;
  return new WnError('usage', message, { hint });
}

/** `anchors add` for `anchor add`, and `anchor list` for `anchors list`. */
export function commandOfTwinTopic(
  ids: CommandTable['ids'],
  topic: string,
  word: string | undefined,
): string | undefined {
  const id = `${topic.endsWith('s') ? topic.slice(0, -1) : `${topic}s`} ${word}`;
  return ids.has(id) ? id : undefined;
}

/** The error of `wn help WORDS`. */
export function unknownHelp(table: CommandTable, words: string): WnError {
  return new WnError('usage', `no command: ${words}`, { hint: hintFor(table, words, helpOn) });
}

function findOtherWord(word: string): (typeof OTHER_WORDS)[number] | undefined {
  return OTHER_WORDS.find(([words]) => words.split(' ').includes(word));
}

function helpOn(words: string): UserText {
  return wn('help', words.split(' '));
}

/** `lineWith` gives the user's line with another word. */
function hintFor(
  table: CommandTable,
  word: string,
  lineWith: (word: string) => UserText,
): UserText {
  const known = findOtherWord(word);
  if (known !== undefined) return known[1];
  const topic = findHelpTopic(word);
  if (topic !== undefined) {
    const singular = word.replace(/s$/, '');
    const isCommand = table.ids.has(singular) || table.topics.has(singular);
    return say`${isCommand ? say`did you mean ${lineWith(singular)}? ` : ''}see ${helpOn(topic.name)}`;
  }
  const withFirstWord = [...table.ids].filter((id) => id.endsWith(` ${word}`)).sort();
  if (withFirstWord.length > 0)
    return say`did you mean ${joinTexts(withFirstWord.map(lineWith), ', or ')}?`;
  const topics = HELP_TOPICS.map(({ name }) => name);
  const guess = nearestWord(word, [...table.ids, ...table.topics, ...topics]);
  if (guess === undefined) return say`${wn('help', { all: true })} lists the commands`;
  const isCommand = table.ids.has(guess) || table.topics.has(guess);
  return say`did you mean ${isCommand ? lineWith(guess) : helpOn(guess)}?`;
}
