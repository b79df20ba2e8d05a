/** Which proxy the environment names; the cases of NO_PROXY are those of curl's manual, and ports. */
import assert from 'node:assert/strict';
import { matchesNoProxy, proxyUrlFor } from '../../src/node/net/proxyChoice.js';

describe('NO_PROXY', () => {
  for (const [list, named, others] of [
    ['*', ['any.example', '10.0.0.1', '::1'], []],
    ['local.com', ['local.com', 'www.local.com', 'LOCAL.com.'], ['www.notlocal.com', 'com']],
    ['.local.com', ['local.com', 'www.local.com'], ['notlocal.com']],
    ['*.local.com', ['www.local.com'], ['notlocal.com']],
    ['Local.COM.', ['local.com'], ['local.org']],
    ['a.example, b.example c.example,,', ['a.example', 'b.example', 'c.example'], ['d.example']],
    ['192.168.0.0/16', ['192.168.7.1'], ['192.169.0.1', '168.example']],
    ['10.1.2.3', ['10.1.2.3'], ['10.1.2.4', '110.1.2.3']],
    ['fd00::/8,::1', ['fd12::1', '0:0:0:0:0:0:0:1', 'fd00::1%eth0'], ['fe80::1']],
    ['[::1]', ['::1'], ['::2']],
    ['desk.example:5000,[::1]:5000', ['desk.example', '::1'], []],
    ['desk.example:5001,[::1]:5001,10.0.0.1:5001', [], ['desk.example', '::1', '10.0.0.1']],
    ['10.0.0.0/33,10.0.0.0/x,/,.,:', [], ['10.0.0.1', 'a.example']],
    ['', [], ['a.example', '10.0.0.1']],
  ] as const) {
    it(`'${list}' is read as curl reads it`, () => {
      for (const host of named) assert.ok(matchesNoProxy({ host, port: 5000 }, list), host);
      for (const host of others) assert.ok(!matchesNoProxy({ host, port: 5000 }, list), host);
    });
  }
});

describe('the proxy', () => {
  const place = { host: 'desk.example', port: 5000 };
  for (const [env, encrypted, proxy] of [
    [{ HTTPS_PROXY: 'http://p:1', HTTP_PROXY: 'http://q:1' }, true, 'http://p:1'],
    [{ HTTPS_PROXY: 'http://p:1', HTTP_PROXY: 'http://q:1' }, false, 'http://q:1'],
    [{ https_proxy: 'http://p:1', HTTPS_PROXY: 'http://q:1' }, true, 'http://p:1'],
    [{ https_proxy: '', ALL_PROXY: 'p:1' }, true, 'http://p:1'],
    [{ ALL_PROXY: 'http://p:1', no_proxy: 'example' }, true, null],
    [{ ALL_PROXY: 'http://p:1', no_proxy: '', NO_PROXY: 'example' }, true, null],
    [{}, true, null],
  ] as const) {
    it(`for ${JSON.stringify(env)}${encrypted ? ', encrypted,' : ''} is ${proxy}`, () => {
      assert.equal(proxyUrlFor(place, encrypted, env), proxy);
    });
  }
});
