/** Explains what to do instead of Git's `merge`. */
import { gitOnlyCommand } from '../cli/gitOnlyCommand.js';

export default gitOnlyCommand({
  summary: 'Not needed: wn sync merges',
  message: 'wn merges by itself whenever it syncs, field by field and letter by letter',
  hint: 'wn sync exchanges and merges, wn conflicts shows conflicts with both versions',
});
