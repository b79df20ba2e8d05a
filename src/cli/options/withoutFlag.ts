/** The flag with which `wn join` and `wn clone` leave folders out. */
import { Flags } from '../command.js';

export const withoutFlag = {
  without: Flags.string({
    helpValue: 'FOLDER',
    multiple: true,
    description:
      'Leave this folder out of the copy, to save space. wn config receive.without --unset brings it back.',
  }),
};
