/** The program `wn`: its commands and the command line that runs them. Also describes them to the build. */
import { describeAll as describeTable } from '../cli/help/describe.js';
import { main as runLine } from '../cli/main.js';
import { CommandTable, VERSION } from '../cli/table.js';
import { COMMANDS } from './commandTable.js';

export { toManifest } from '../cli/help/manifest.js';

export const TABLE = new CommandTable(VERSION, COMMANDS);

export const main = (argv: readonly string[]): Promise<void> => runLine(TABLE, argv);

export const describeAll = () => describeTable(TABLE);
