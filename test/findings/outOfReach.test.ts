/** The errors come from the functions that make them for real connections. */
import assert from 'node:assert/strict';
import { whyOutOfReach } from '../../src/app/remotes/outOfReach.js';
import { givenUpError } from '../../src/core/firstConnection.js';
import { noConnectionError } from '../../src/node/net/tcp.js';
import { sshFailedError } from '../../src/node/ssh/sshFailures.js';
import { notARelayError, relayRefusedError } from '../../src/sync/relay/client.js';
import { refusedByPeerError } from '../../src/sync/session/refusal.js';

const bySocket = (code: string) => noConnectionError({ host: 'nas', port: 443 }, code);
const bySsh = (stderr: string) => sshFailedError({ host: 'nas', user: null, port: null }, stderr);
const CONNECT = 'ssh: connect to host nas port 22:';
const RESOLVE = 'ssh: Could not resolve hostname nas:';

describe('a remote that is out of reach', () => {
  const causes = {
    'no network': [bySocket('ENETUNREACH'), bySsh(`${CONNECT} Network is unreachable`)],
    'no route': [bySocket('EHOSTUNREACH'), bySsh(`${CONNECT} Host is down`)],
    'connection refused': [bySocket('ECONNREFUSED'), bySsh(`${CONNECT} Connection refused`)],
    'no answer': [bySocket('ETIMEDOUT'), givenUpError(), bySsh(`${CONNECT} Operation timed out`)],
    'DNS lookup failed': [
      bySocket('EAI_AGAIN'),
      bySocket('ENOTFOUND'),
      bySsh(`${RESOLVE} Temporary failure in name resolution`),
      bySsh(`${RESOLVE} nodename nor servname provided, or not known`),
    ],
  };
  for (const [why, errors] of Object.entries(causes))
    it(`is known by: ${why}`, () => {
      for (const error of errors) assert.equal(whyOutOfReach(error), why, error.message);
    });

  it('isn’t one that has answered, since waiting doesn’t repair that', () => {
    for (const error of [
      bySsh('me@nas: Permission denied (publickey).'),
      bySsh('Host key verification failed.'),
      notARelayError(),
      relayRefusedError('too many calls', 'too_much'),
      refusedByPeerError('denied', 'no such workspace here, or no right to it'),
    ])
      assert.equal(whyOutOfReach(error), null, error.message);
  });
});
