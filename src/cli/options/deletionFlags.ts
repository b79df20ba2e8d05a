/** The flag of commands that ask before they delete most files. */
import { Flags } from '../flags.js';

export const yesFlag = Flags.boolean({
  char: 'y',
  description: 'At a terminal, don’t ask before deleting most of the files.',
});

/** For commands that can also take back the work of others by a revision such as `HEAD~1`. */
export const yesToUndoFlag = Flags.boolean({
  char: 'y',
  description: 'Don’t ask before deleting most files, or undoing others’ work.',
});
