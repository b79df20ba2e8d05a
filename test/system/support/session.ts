/** Runs commands of one device in a single process with `wn batch`, one after the other. */
import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { onlyDocument, startWn, type Document } from '../../support/program.js';
import type { Device } from '../../support/device.js';

export class Session {
  private readonly child: ReturnType<typeof startWn>;
  private readonly answers: AsyncIterator<string>;

  constructor({ root, home, env, launcher }: Device) {
    const line = ['-C', root, 'batch'];
    this.child = startWn(line, { env: { WN_HOME: home, ...env }, launcher });
    this.answers = createInterface({ input: this.child.stdout })[Symbol.asyncIterator]();
  }

  async run(line: readonly string[]): Promise<Document> {
    this.child.stdin.write(`${JSON.stringify(line)}\n`);
    const answer = await this.answers.next();
    assert.ok(answer.done !== true, `the session ended at: wn ${line.join(' ')}`);
    return onlyDocument(`${answer.value}\n`);
  }

  end(): void {
    this.child.kill('SIGKILL');
  }
}
