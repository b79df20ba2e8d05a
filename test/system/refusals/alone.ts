/** A device that reaches nothing but the test's own servers. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { workspaceOfOne, type Machine } from '../../commands/machine.js';
import { ROOT } from '../../support/program.js';

export const BIN = join(ROOT, 'bin/wn.js');

/** Runs `work` on a device that has neither the user's keys nor an `ssh` program. */
export async function alone(work: (desk: Machine) => Promise<void>): Promise<void> {
  const { desk, dispose } = await workspaceOfOne({ 'a.md': 'one\n' });
  desk.env['HOME'] = desk.root;
  desk.env['PATH'] = process.env['PATH'] ?? '';
  desk.env['WN_SSH_COMMAND'] = join(desk.root, 'no-ssh');
  try {
    await work(desk);
  } finally {
    dispose();
  }
}

/** A program in the place of `ssh`: runs the command for the host here. */
export const ssh =
  (before = '') =>
  ({ root }: Machine): void => {
    const text = `#!/bin/sh\n${before}\nwhile [ $# -gt 1 ]; do shift; done\nexec sh -c "$1"\n`;
    fs.writeFileSync(join(root, 'no-ssh'), text, { mode: 0o755 });
  };
