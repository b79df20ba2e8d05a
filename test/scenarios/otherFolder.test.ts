/** Plays scenarios with `-C`, from inside another workspace. `ALL_SCENARIOS=1` plays all of them. */
import assert from 'node:assert/strict';
import { COMMAND_WORDS } from '../../src/core/hints/signatures.js';
import { skip } from '../support/skip.js';
import { inWorld } from '../world/load.js';
import { scenariosIn } from './runner/run.js';
import { parseScript, readScript } from './runner/script.js';
import { NoShellError, Shell, type Invocation, type Printed } from './runner/shell.js';
import { SimulatedHost } from './runner/simulated.js';

const SCENARIOS_IN_CI = 8;
/** These act on no workspace around the current folder. */
const WITHOUT_WORKSPACE = ['anchor', 'completion', 'help', 'join', 'relay', 'restore-backup'];
const ON_WORKSPACE = COMMAND_WORDS.filter((word) => !WITHOUT_WORKSPACE.includes(word));
const TO_TYPE = new RegExp(
  `(?:(?<!^wn):|\\b(?:run|see|then|or|with)) +wn (?:${ON_WORKSPACE.join('|')})(?![\\w-]| doesn’t| prints| /)`,
  'gm',
);
/** How a hint says that its command is for somebody else, or for another copy. */
const ELSEWHERE =
  /\b(admin\w*|owner|members?|there|where the|in a copy|on (a|another|the|your|other) \w+|[io]n each|that device|somebody|ask \w+ to|ask for a (ticket|new one))\b/i;

class HostInOtherWorkspace extends SimulatedHost {
  readonly strayHints = new Set<string>();

  override async wn(invocation: Invocation): Promise<Printed> {
    const { argv, cwd } = invocation;
    if (argv.some((word) => ['-C', 'help', '--help'].includes(word))) return super.wn(invocation);
    const moved = { ...invocation, cwd: this.folderOf('bystander'), argv: ['-C', cwd, ...argv] };
    const printed = await super.wn(moved);
    for (const line of printed.output.replace(/\n +/g, ' ').split('\n'))
      if (line.match(TO_TYPE) && !ELSEWHERE.test(line)) this.strayHints.add(line);
    // The long folder changes the layout, which the recorded run checks.
    return { ...printed, isTerminal: false };
  }
}

describe('with -C, no hint acts on the workspace around the current folder', () => {
  const withHints = scenariosIn('.')
    .map((path) => ({ path, hints: new Set(readScript(path).match(TO_TYPE)).size }))
    .filter(({ hints }) => hints > 0)
    .sort((one, other) => other.hints - one.hints);
  const count = process.env['ALL_SCENARIOS'] === '1' ? Infinity : SCENARIOS_IN_CI;
  for (const { path } of withHints.slice(0, count)) {
    it(path, async function () {
      await inWorld(async (world) => {
        const host = new HostInOtherWorkspace(world);
        await new Shell(host).run({ before: '', line: 'bystander$ wn init', below: '' });
        const shell = new Shell(host, { checksHints: false });
        for (const step of parseScript(readScript(path))) await shell.run(step);
        assert.deepEqual([...host.strayHints], []);
      }).catch((error: unknown) => {
        if (error instanceof NoShellError) skip(this, error.message);
        throw error;
      });
    });
  }
});
