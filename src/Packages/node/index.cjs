'use strict';

// A second copy of this package uses the first, because a process has one current transaction for each task.
const { run, middleware, afterCommit, onEnded, token, send, compensated } =
  globalThis[Symbol.for('ccr-client')] ??= require('./lib/start.cjs');

module.exports = { run, middleware, afterCommit, onEnded, token, send, compensated };
