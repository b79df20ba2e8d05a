/** Requests survive being mailed, and invalid ones are refused. */
import assert from 'node:assert/strict';
import { decodeCapRequest, encodeCapRequest } from '../../src/caps/request.js';
import { signerFromSeed } from '../../src/core/model/crypto.js';
import { NAME_BYTES_MAX } from '../../src/core/limits.js';

const device = signerFromSeed(new Uint8Array(32).fill(7)).publicKey;

describe('a request', () => {
  it('comes back as it was made, also with the longest name and out of a mail', () => {
    for (const name of ['lap', 'Zoë’s', 'x'.repeat(NAME_BYTES_MAX)]) {
      const line = encodeCapRequest({ device, name });
      assert.deepEqual(decodeCapRequest(`> ${line.slice(0, 40)}\r\n> ${line.slice(40)}.\n`), {
        device,
        name,
      });
    }
  });

  it('is found between greeting and signature, unless the mail has another one', () => {
    const [line, other] = ['lap', 'desk'].map((name) => encodeCapRequest({ device, name }));
    const mail = `Hi Ann,\n${line!.replace(/.{30}/g, '$&\n')}\nThanks\n-- \nBen`;
    assert.deepEqual(decodeCapRequest(mail), { device, name: 'lap' });
    assert.throws(() => decodeCapRequest(`${mail}\n> ${other}`), /several different/);
  });

  it('is refused when it is cut short, mistyped, of a newer version or something else', () => {
    const line = encodeCapRequest({ device, name: 'lap' });
    const bad = [line.slice(0, -1), line.slice(0, 20), `${line.slice(0, 30)}x${line.slice(31)}`];
    for (const text of [...bad, '', 'wn-request-1.', 'wn-ticket-1.AAAA']) {
      assert.throws(() => decodeCapRequest(text), { code: 'invalid' }, text);
    }
    assert.throws(() => decodeCapRequest('wn-request-2.AAAA'), { code: 'unknown_format' });
  });

  it('is refused where a name is too long, or the key one that anybody can sign for', () => {
    const long = encodeCapRequest({ device, name: 'x'.repeat(NAME_BYTES_MAX + 1) });
    const weak = encodeCapRequest({ device: '00'.repeat(32), name: 'lap' });
    for (const text of [long, weak])
      assert.throws(() => decodeCapRequest(text), { code: 'invalid' });
  });
});
