'use strict';
/**
 * Prints mocha's dots, and writes the results as JSON to the file `tally`. `test.mjs` prints its
 * summary from that file.
 */
const { writeFileSync } = require('node:fs');
const { relative } = require('node:path');

const { reporters, Runner } = require('mocha');

module.exports = class Tally extends reporters.Dot {
  constructor(runner, options) {
    super(runner, options);
    const { EVENT_HOOK_END, EVENT_RUN_END, EVENT_TEST_END, EVENT_TEST_PENDING } = Runner.constants;
    const skipped = [];
    const spentMs = new Map();
    const count = ({ file, duration = 0 }) =>
      spentMs.set(file, (spentMs.get(file) ?? 0) + duration);
    // `test/support/skip.ts` puts the reason into the title.
    runner.on(EVENT_TEST_PENDING, (test) => skipped.push(test.fullTitle()));
    // A tier takes minutes, and mocha reports its failures only at the end.
    runner.on(Runner.constants.EVENT_TEST_FAIL, (test, error) =>
      console.log(`\nFAILED ${relative('', test.file ?? '')}: ${test.title}\n${error.message}`),
    );
    runner.on(EVENT_TEST_END, count);
    runner.on(EVENT_HOOK_END, count);
    runner.once(EVENT_RUN_END, () => {
      const { passes, failures } = this.stats;
      const files = [...spentMs].map(([file = '', ms]) => ({ file: relative('', file), ms }));
      const results = JSON.stringify({ passes, failures, skipped, files });
      writeFileSync(options.reporterOption.tally, results);
    });
  }
};
