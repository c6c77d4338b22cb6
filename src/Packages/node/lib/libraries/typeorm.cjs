'use strict';
// TypeORM's subscribers hear of a commit only after the real one, and otherwise of a rollback.
const { expect, wrap } = require('../patching.cjs');
const { afterCommit, current } = require('../scope.cjs');

const COMMIT = 'AfterTransactionCommit', ROLLBACK = 'AfterTransactionRollback';

function patchBroadcaster({ Broadcaster }) {
  expect(Broadcaster?.prototype, `broadcast${COMMIT}Event`, `broadcast${ROLLBACK}Event`);
  wrap(Broadcaster.prototype, 'broadcast', function (broadcast, event, ...args) {
    const runner = this.queryRunner;

    // The end of a savepoint is not final without Ccr either.
    if (event !== COMMIT || !current() || runner.isTransactionActive) return broadcast(event, ...args);
    const { data } = runner, later = name => () => withRunner(runner, data, () => broadcast(name));
    return afterCommit(later(COMMIT), later(ROLLBACK));
  });
}

/** Subscribers keep their state in the event's query runner, and query through it. It may be released by now. */
async function withRunner(runner, data, work) {
  const { isReleased } = runner;
  if (isReleased) {
    Object.assign(runner, { isReleased: false, databaseConnection: undefined, databaseConnectionPromise: undefined });
  }
  runner.data = data;
  try {
    await work();
  } finally {
    if (isReleased) await runner.release();
  }
}

module.exports = { patchBroadcaster };
