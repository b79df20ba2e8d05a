/** The flag of commands that ask before they delete most files. */
import { Flags } from '../flags.js';

export const yesFlag = Flags.boolean({
  char: 'y',
  description: 'At a terminal, don’t ask before deleting most of the files.',
});
