'use strict';
// The caller's side of a transaction.
const { transact } = require('./control.cjs');
const { patchStaticImports } = require('./loading.cjs');
const { Scope, current, outside } = require('./scope.cjs');

const tooLate = ({ id, state }) =>
  `This work began after the end of its request or its run, and the outcome of transaction ${id} is ${state}. ` +
  'Start work that must outlive a transaction with afterCommit, or before the transaction.';

const errorOf = ({ error, state, code, id }, cause) => Object.assign(new Error(error, { cause }), { state, code, id });

async function run(work, options = {}) {
  if (current()?.isLate) await current().outcome;
  const outer = current();
  if (!outer) return outside(() => runAlone(work, options));
  if (outer.isLate) throw errorOf({ error: tooLate(outer), state: 'failed', id: outer.id });

  // The outer transaction must not end in the middle of this work, whose rest would then be ordinary.
  const part = Promise.withResolvers();
  outer.parts.add(part.promise);
  try {
    return await work(outer.token);
  } finally {
    outer.parts.delete(part.promise);
    part.resolve();
  }
}

async function runAlone(work, options) {
  patchStaticImports();
  let scope, result, cause;
  async function attempt({ token, id }) {
    [scope, cause] = [new Scope(token, id), undefined];
    try {
      result = await scope.enter(async () => await work(token)); // An ORM's query may only begin at its `then`.
      while (scope.parts.size > 0) await Promise.all(scope.parts);
      return true;
    } catch (error) {
      cause = error;
      return false;
    } finally {
      scope.isOpen = false;
    }
  }

  const reply = await transact(options, attempt, state => scope.settle(state));
  if (reply.state !== 'committed') throw errorOf(reply, cause);
  return result;
}

module.exports = { run };
