/** Explains what to do instead of Git's `stash`. */
import { gitOnlyCommand } from '../cli/gitOnlyCommand.js';

export default gitOnlyCommand({
  summary: 'Not here: wn commit, and wn undo later',
  message: 'wn has no stash: a commit is cheap, and can be undone at any time',
  hint: 'wn commit -m wip now, wn undo later',
});
