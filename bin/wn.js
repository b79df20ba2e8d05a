#!/usr/bin/env node
'use strict';
// An old Node.js must be able to parse this file, which is also the top of the standalone file.

var version = process.versions.node.split('.').map(Number);
// Versions 21.0 to 22.2 lack functions that 20.19 has.
var needed = version[0] > 20 ? [22, 3] : [20, 19];

if (version[0] < needed[0] || (version[0] === needed[0] && version[1] < needed[1])) {
  // prettier-ignore
  console.error('wn needs Node.js %s or newer, but %s is version %s; install a newer Node.js.',
    needed.join('.'), process.execPath, process.versions.node);
  process.exitCode = 1;
} else {
  // All output is written once `run` resolves. Exiting saves the time that V8 takes to free its heap.
  void require('./load.js')
    .run()
    .then(function () {
      process.exit();
    });
}
