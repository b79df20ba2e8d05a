/** Which targets of a new copy are addresses, and which are folders with a colon. */
import assert from 'node:assert/strict';
import { looksLikeAddress } from '../../src/app/copies/folderArgument.js';

describe('the target of a new copy', () => {
  it('is an address if it begins with a host or a scheme', () => {
    const hosts = ['nas:', 'me@nas:my notes', 'web01:2026', '10.0.0.12:30', 'me@[::1]:notes'];
    for (const text of [...hosts, 'ssh://nas/notes', 'wn+relay://nas', 'file:box'])
      assert.equal(looksLikeAddress(text), true, text);
  });

  it('is a folder if its colon follows a slash, or belongs to a time or a title', () => {
    for (const text of [
      'notes',
      './nas:notes',
      '/a/me@b:c',
      'notes-2026-01-31T12:00:05',
      'Plan: May',
    ])
      assert.equal(looksLikeAddress(text), false, text);
  });
});
