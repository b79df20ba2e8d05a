/** Explains why Git's `add` isn't needed. */
import { gitOnlyCommand } from '../cli/gitOnlyCommand.js';

export default gitOnlyCommand({
  summary: 'Not needed: wn commit records every change',
  message:
    'nothing to add: wn has no staging area, and wn commit records every change (or only the paths you name)',
});
