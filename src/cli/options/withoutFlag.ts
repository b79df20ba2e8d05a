/** The flag with which `wn join` and `wn clone` leave folders out. */
import { Flags } from '../command.js';

export const withoutFlag = {
  without: Flags.string({
    helpValue: 'FOLDER',
    multiple: true,
    description:
      'Leave this folder out of the copy, to save space. Repeat the flag for more. To get them back: wn config receive.without --unset',
  }),
};
