/** What other layers may use of the logs on disk. */
export type { FileAppend } from '../../core/ports.js';
export { checkLogs, type LogProblem } from './check.js';
export {
  numberEntryHighWaterKey,
  strongLogHighWaterKey,
  tokenHighWaterKey,
  type LogHighWaterMarks,
} from './highWaterMarks.js';
export { DAMAGE_HINT } from './records.js';
export { segmentPath, type LogKey } from './segment.js';
