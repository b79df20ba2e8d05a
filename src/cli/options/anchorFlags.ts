/** The flag of the commands that an operator runs on an anchor's machine. */
import { Flags } from '../command.js';

export const anchorRootFlag = Flags.string({
  required: true,
  helpValue: 'DIR',
  description: 'Folder for the anchor’s key and workspaces. It must exist.',
});
