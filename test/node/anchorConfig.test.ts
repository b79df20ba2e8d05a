/** An anchor's settings, as editors save them. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readAnchorConfig } from '../../src/app/servers/anchorConfig.js';
import { realWorld } from '../../src/node/world/world.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';

describe('anchor.json', () => {
  const text = '{\r\n  "address": "anchor.example:5000"\r\n}\r\n';
  for (const [what, bytes] of [
    ['a byte order mark', Buffer.from(`\ufeff${text}`)],
    ['UTF-16, as PowerShell writes it', Buffer.from(`\ufeff${text}`, 'utf16le')],
  ] as const) {
    it(`is read with ${what}`, () => {
      const root = tempFolder();
      writeFileSync(join(root, 'anchor.json'), bytes);
      assert.equal(readAnchorConfig(root, realWorld.clock).address, 'anchor.example:5000');
      removeFolder(root);
    });
  }
});
