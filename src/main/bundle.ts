/** The program `wn`: its commands and the command line that runs them. Also describes them to the build. */
import { describeAll as describeTable } from '../cli/help/describe.js';
import { main as runLine, page as runPager } from '../cli/main.js';
import { CommandTable, VERSION } from '../cli/table.js';
import type { ColdStart, PagedText } from '../node/warm/protocol.js';
import { COMMANDS } from './commandTable.js';

export { toManifest } from '../cli/help/manifest.js';

export const TABLE = new CommandTable(VERSION, COMMANDS);

export const main = (argv: readonly string[], start?: ColdStart): Promise<void> =>
  runLine(TABLE, argv, undefined, start);

export const page = (argv: readonly string[], text: PagedText): Promise<void> =>
  runPager(TABLE, argv, text);

export const describeAll = () => describeTable(TABLE);
