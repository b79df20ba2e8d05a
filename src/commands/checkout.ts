/** Explains what to do instead of Git's `checkout`. */
import { gitOnlyCommand } from '../cli/gitOnlyCommand.js';

export default gitOnlyCommand({
  summary: 'Not here: wn restore brings an earlier state back',
  message: 'wn has no branches to check out: the folder always shows everything that was recorded',
  hint: 'wn restore PATH --at REV brings an earlier state back, wn undo COMMIT takes a change back',
});
