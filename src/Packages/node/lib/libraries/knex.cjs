'use strict';
// Knex has a pool of its own. That opens and tests connections when one is taken or returned.
const { wrap } = require('../patching.cjs');
const { checkOut, outside } = require('../scope.cjs');

function patchKnex({ prototype }) {
  wrap(prototype, 'acquireConnection', (acquire, ...args) => checkOut(() => acquire(...args)));
  wrap(prototype, 'releaseConnection', (release, ...args) => outside(() => release(...args)));
}

module.exports = { patchKnex };
