'use strict';
/**
 * Prints a line of progress every few seconds, and writes the results as JSON to the file `tally`.
 * `test.mjs` prints its summary from that file.
 */
const { writeFileSync } = require('node:fs');
const { relative, sep } = require('node:path');
const { clearInterval, setInterval } = require('node:timers');

const { reporters, Runner } = require('mocha');

const PROGRESS_EVERY_MS = 10_000;

module.exports = class Tally extends reporters.Base {
  constructor(runner, options) {
    super(runner, options);
    const { EVENT_HOOK_END, EVENT_RUN_END, EVENT_TEST_END, EVENT_TEST_PENDING } = Runner.constants;
    const skipped = [];
    const failedFiles = new Set();
    const fileOf = ({ file = '' }) => relative('', file).replaceAll(sep, '/');
    const spentMs = new Map();
    const count = ({ file, duration = 0 }) =>
      spentMs.set(file, (spentMs.get(file) ?? 0) + duration);
    // `test/support/skip.ts` puts the reason into the title.
    runner.on(EVENT_TEST_PENDING, (test) =>
      skipped.push({ title: test.fullTitle(), file: fileOf(test) }),
    );
    // A tier takes minutes, and mocha reports its failures only at the end.
    runner.on(Runner.constants.EVENT_TEST_FAIL, (test, error) => {
      if (test.file) failedFiles.add(fileOf(test));
      console.log(`FAILED ${fileOf(test)}: ${test.fullTitle()}\n${error.message}`);
    });
    runner.on(EVENT_TEST_END, count);
    runner.on(EVENT_HOOK_END, count);
    // Only this call tells which files there are. Their results arrive a whole file at a time.
    let fileCount = 0;
    const run = runner.run.bind(runner);
    runner.run = (done, given) => ((fileCount = given.files.length), run(done, given));
    const progress = setInterval(() => {
      const { passes, failures, start } = this.stats;
      const seconds = String(Math.round((Date.now() - start) / 1000)).padStart(4);
      console.log(
        `${seconds} s: ${spentMs.size} of ${fileCount} files, ${passes} passed, ${failures} failed`,
      );
    }, PROGRESS_EVERY_MS).unref();
    runner.once(EVENT_RUN_END, () => {
      clearInterval(progress);
      this.epilogue();
      const { passes, failures } = this.stats;
      const files = [...spentMs].map(([file = '', ms]) => ({ file: relative('', file), ms }));
      const results = JSON.stringify({
        passes,
        failures,
        failedFiles: [...failedFiles],
        skipped,
        files,
      });
      writeFileSync(options.reporterOption.tally, results);
    });
  }
};
