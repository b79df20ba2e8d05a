#!/usr/bin/env node
'use strict';

// All output is written once `run` resolves. Exiting saves the time that V8 takes to free its heap.
void require('./load.js')
  .run()
  .then(() => process.exit());
