'use strict';
/**
 * Adds each test file's CPU time to the file that `CPU_SECONDS_FILE` names (`scripts/cpuSeconds.mjs`).
 * Needs Linux, and mocha's parallel mode, which runs root hooks once for each file.
 */
const { appendFileSync, readFileSync } = require('node:fs');
const { relative } = require('node:path');

const TICKS_PER_SECOND = 100;

/** Of this process and its ended children: fields 14 to 17 in proc_pid_stat(5). */
function usedSeconds() {
  const fromThird = readFileSync('/proc/self/stat', 'utf8').replace(/.*\) /s, '').split(' ');
  return fromThird.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}

let before = 0;

exports.mochaHooks = {
  beforeAll() {
    before = usedSeconds();
  },
  afterAll() {
    const { suites, tests } = this.test.parent;
    const path = relative('', [...suites, ...tests][0].file);
    appendFileSync(
      process.env.CPU_SECONDS_FILE,
      `${(usedSeconds() - before).toFixed(1)} ${path}\n`,
    );
  },
};
