/** Explains what to do instead of Git's `branch`. */
import { gitOnlyCommand } from '../cli/gitOnlyCommand.js';

export default gitOnlyCommand({
  summary: 'Not here: a clone is what a branch is elsewhere',
  message:
    'wn has no branches: every device works on its own copy, and copies are merged when they sync',
  hint: 'wn clone . ../copy makes a copy to try something in',
});
