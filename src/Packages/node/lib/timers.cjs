'use strict';
// An interval that outlives the request that has started it usually serves all requests.
const { syncBuiltinESMExports } = require('node:module');
const timers = require('node:timers');
const { wrap } = require('./patching.cjs');
const { Scope, current, outside } = require('./scope.cjs');

/** A scope whose work waits for the outcome of another, and is then ordinary even after a rollback. */
function successorOf({ token, id, outcome }) {
  const successor = new Scope(token, id);
  successor.isOpen = false;
  outcome.then(() => successor.settle('committed', false));
  return successor;
}

function freeIntervals() {
  wrap(timers, 'setInterval', (setInterval, callback, ...rest) => {
    const scope = current();
    if (!scope || typeof callback !== 'function') return setInterval(callback, ...rest);
    let successor;
    return setInterval(function (...args) {
      const tick = () => callback.apply(this, args);
      if (scope.state) outside(tick);
      else if (scope.isLate) (successor ??= successorOf(scope)).enter(tick);
      else tick();
    }, ...rest);
  });
  globalThis.setInterval = timers.setInterval;
  syncBuiltinESMExports();
}

module.exports = { freeIntervals };
