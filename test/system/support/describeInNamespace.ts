/** For tests that multicast from their own process, and so must stay off the machine's network. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { eventually } from '../../support/anchor.js';
import { environment, finished, ROOT } from '../../support/program.js';
import { skip } from '../../support/skip.js';
import { Network, whyNoNamespaces } from './namespaces.js';

const ADDRESS_VARIABLE = 'NAMESPACE_ADDRESS';
/** Longer than the inner tests wait, so that their own failure gets reported. */
const SUITE_MS_MAX = 600_000;

/**
 * Like `describe`. Node.js can't move a process to another namespace, so a second mocha runs the
 * suite on a node that is alone on its switch. `define` gets the node's address.
 */
export function describeInNamespace(title: string, define: (address: string) => void): void {
  const address = process.env[ADDRESS_VARIABLE];
  describe(title, function () {
    if (address !== undefined) {
      // Node.js lists an interface only once its link is up, which the kernel may delay.
      before(() => eventually('the interface', () => hasAddress(address)));
      define(address);
      return;
    }
    const file = this.file!;
    it('passes in a network namespace', async function () {
      this.timeout(SUITE_MS_MAX);
      const why = whyNoNamespaces();
      if (why !== null) skip(this, why);
      await runInNamespace(file, title);
    });
  });
}

function hasAddress(address: string): boolean {
  return Object.values(networkInterfaces()).some((infos = []) =>
    infos.some((info) => info.address === address),
  );
}

async function runInNamespace(file: string, title: string): Promise<void> {
  const network = new Network();
  try {
    const node = network.node('mocha');
    network.bridge([node]);
    const mocha = [process.execPath, 'node_modules/mocha/bin/mocha.js', file, '--fgrep', title];
    const flags = ['--fail-zero', '--forbid-pending', '--exit'];
    const [command = '', ...args] = [...node.launcher, ...mocha, ...flags];
    const env = environment({ [ADDRESS_VARIABLE]: node.address });
    const { status, stdout, stderr } = await finished(spawn(command, args, { cwd: ROOT, env }));
    assert.equal(status, 0, stdout + stderr);
  } finally {
    network.close();
  }
}
