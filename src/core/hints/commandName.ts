/** Commands that a sentence names without a whole line to type. */
import type { Phrase } from '../phrase.js';
import { wn, type CommandName } from './commandLine.js';

/** What a sentence is about, as in “wn up runs already”. Nobody is asked to type it, so it gets no `-C`. */
export function commandName(name: CommandName): string {
  return `wn ${name}`;
}

/** A command to type here, whose arguments the user adds. */
export function unfinished(name: CommandName, flags: { readonly help?: true } = {}): Phrase {
  return (wn as (name: string, flags: object) => Phrase)(name, flags);
}
