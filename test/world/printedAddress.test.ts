/** The address that a server prints if it listens on every address of its machine. */
import assert from 'node:assert/strict';
import { inWorld } from './load.js';

describe('--listen :PORT', () => {
  for (const command of [['serve'], ['engine'], ['up', '--foreground']]) {
    it(`makes wn ${command[0]} print the machine’s name`, () =>
      inWorld(async (world) => {
        const desk = world.machine('desk');
        await desk.ok('init', '--no-recovery-key');
        const { address } = await desk.serve(...command, '--listen', ':5000');
        assert.match(address, /@desk:5000\//);
      }));
  }
});
