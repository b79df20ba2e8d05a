'use strict';
/**
 * Replaces each time-out, also those that tests set themselves. A test that only gets idle time
 * (`.ci/run`) may wait for a core until the whole system tier has ended, which takes 50 minutes on two
 * slow cores.
 */
const { Runnable } = require('mocha');

const TIMEOUT_MS = 120 * 60_000;

Runnable.prototype.timeout = function (ms) {
  return ms === undefined ? TIMEOUT_MS : this;
};
