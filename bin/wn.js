#!/usr/bin/env node
'use strict';
// An old Node.js must be able to parse this file, which is also the top of the standalone file.

if (parseInt(process.versions.node, 10) < 26) {
  // prettier-ignore
  console.error('wn needs Node.js 26 or newer, but %s is version %s; install a newer Node.js.',
    process.execPath, process.versions.node);
  process.exitCode = 1;
} else {
  // All output is written once `run` resolves. Exiting saves the time that V8 takes to free its heap.
  void require('./load.js')
    .run()
    .then(function () {
      process.exit();
    });
}
