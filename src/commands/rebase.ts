/** Explains what to do instead of Git's `rebase`. */
import { gitOnlyCommand } from '../cli/gitOnlyCommand.js';

export default gitOnlyCommand({
  summary: 'Not needed: history is never rewritten',
  message: 'wn never rewrites history: commits that others may have stay as they are',
  hint: 'wn undo COMMIT makes a commit that takes another back',
});
