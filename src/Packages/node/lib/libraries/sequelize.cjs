'use strict';
// Sequelize has a pool of its own, and hooks for its commit.
const { wrap } = require('../patching.cjs');
const { afterCommit, checkOut, outside } = require('../scope.cjs');

function patchConnectionManager({ prototype }) {
  wrap(prototype, 'getConnection', (get, ...args) => checkOut(() => get(...args)));
  for (const name of ['releaseConnection', 'destroyConnection']) {
    wrap(prototype, name, (original, ...args) => outside(() => original(...args)));
  }
}

function patchTransaction({ prototype }) {
  wrap(prototype, 'afterCommit', function (add, hook) {
    return add(typeof hook === 'function' ? () => afterCommit(() => hook.call(this, this)) : hook);
  });
}

module.exports = { patchConnectionManager, patchTransaction };
