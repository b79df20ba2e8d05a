import assert from 'node:assert/strict';
import { isBackgroundJob } from '../../src/node/system/linuxCallers.js';

describe('a job of group 200 on Linux', () => {
  const isBackground = (terminal: number, foreground: number): boolean =>
    isBackgroundJob(`201 (a) b) R 100 200 100 ${terminal} ${foreground} 4194304 95 0 0`);

  it('is in the background only while another group has its terminal', () => {
    assert.deepEqual([isBackground(34_816, 200), isBackground(34_816, 100)], [false, true]);
  });

  it('is in the foreground if the system names no group, as gVisor does', () => {
    assert.equal(isBackground(0, 0), false);
  });
});
