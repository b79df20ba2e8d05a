/** The error for a word that is no command. Its hint leads to the command or topic that was meant. */
import { WnError } from '../core/errors.js';
import { findHelpTopic, HELP_TOPICS } from './helpTopics.js';
import { didYouMeanHint, nearestWord } from './suggest.js';
import type { CommandTable } from './table.js';

/** Words of other programs, and common aliases. */
const OTHER_WORDS: readonly (readonly [words: string, hint: string])[] = [
  ['cat', 'wn show PATH'],
  ['ci', 'to commit: wn commit; for pipelines: wn help ci'],
  ['co', 'to drop your edits: wn restore --discard PATH'],
  ['delete del remove', 'wn rm PATH'],
  ['ls', 'wn list'],
  ['move rename', 'wn mv FROM TO'],
  ['st stat info', 'wn status'],
  ['save snapshot', 'wn commit'],
  ['history', 'wn log'],
  ['search find', 'to list the files that have a word: wn list WORD'],
  ['ignore exclude', 'put the name into .wnignore; to see what is ignored: wn status --ignored'],
  ['resolve resolved', 'to see both versions and choose: wn conflicts'],
  ['lock', 'to lock a file while a command runs: wn claim PATH -- COMMAND'],
  ['unlock unclaim', 'to give up a claim: wn release PATH'],
  ['done finish', 'to finish a task: wn close PATH'],
  ['daemon', 'to sync in the background: wn up'],
  ['stop', 'to stop syncing in the background: wn down'],
  ['check repair fix', 'to find out what is wrong: wn doctor'],
  ['whoami', 'wn id'],
  ['login', 'wn has no accounts; to add this device, see wn help devices'],
  ['update upgrade', 'for the changes of others: wn sync; for a newer program: wn help update'],
];

export function unknownCommand(table: CommandTable, first: string, second?: string): WnError {
  const below = table.below(first);
  if (below.length === 0)
    return new WnError('usage', `no command: ${first}`, { hint: hintFor(table, first, 'wn ') });
  const message =
    second === undefined || second.startsWith('-')
      ? `wn ${first} needs one of: ${below.join(', ')}`
      : `no command: ${first} ${second}`;
  const hint = didYouMeanHint(second ?? '', below, `wn ${first} `, `see wn help ${first}`);
  return new WnError('usage', message, { hint });
}

/** The error of `wn help WORDS`. */
export function unknownHelp(table: CommandTable, words: string): WnError {
  return new WnError('usage', `no command: ${words}`, { hint: hintFor(table, words, 'wn help ') });
}

/** `lead` is what the user has typed before the word. */
function hintFor(table: CommandTable, word: string, lead: string): string {
  const known = OTHER_WORDS.find(([words]) => words.split(' ').includes(word));
  if (known !== undefined) return known[1];
  const topic = findHelpTopic(word);
  if (topic !== undefined) {
    const singular = word.replace(/s$/, '');
    const isCommand = table.ids.has(singular) || table.topics.has(singular);
    return `${isCommand ? `did you mean ${lead}${singular}? ` : ''}see wn help ${topic.name}`;
  }
  const withFirstWord = [...table.ids].filter((id) => id.endsWith(` ${word}`)).sort();
  if (withFirstWord.length > 0)
    return `did you mean ${withFirstWord.map((id) => lead + id).join(', or ')}?`;
  const topics = HELP_TOPICS.map(({ name }) => name);
  const guess = nearestWord(word, [...table.ids, ...table.topics, ...topics]);
  if (guess === undefined) return 'wn help --all lists the commands';
  const isCommand = table.ids.has(guess) || table.topics.has(guess);
  return `did you mean ${isCommand ? lead : 'wn help '}${guess}?`;
}
