/** What `wn join` and `wn clone` have in common: the flags that set the new copy up. */
import { Flags } from '../command.js';

export const newCopyFlags = {
  without: Flags.string({
    helpValue: 'FOLDER',
    multiple: true,
    description:
      'Leave this folder out of the copy, to save space. wn config receive.without --unset brings it back.',
  }),
  config: Flags.string({
    helpValue: 'KEY=VALUE',
    multiple: true,
    description: 'Give the copy this setting of wn config before it gets any file.',
  }),
};

export const serveCommandFlag = Flags.string({
  helpValue: 'PATH',
  description: 'Path of wn on the other machine, if ssh doesn’t find it there.',
});
