'use strict';
// Patches the process, and has the package's functions.
const { addTokenToCalls } = require('./calls.cjs');
const { patchLibraries } = require('./loading.cjs');
const { send, compensated } = require('./messages.cjs');
const { middleware } = require('./middleware.cjs');
const { refuseOtherConnections } = require('./other-drivers.cjs');
const { run } = require('./run.cjs');
const { afterCommit, onEnded, token } = require('./scope.cjs');
const { freeIntervals } = require('./timers.cjs');

patchLibraries();
refuseOtherConnections();
addTokenToCalls();
freeIntervals();

module.exports = { run, middleware, afterCommit, onEnded, token, send, compensated };
