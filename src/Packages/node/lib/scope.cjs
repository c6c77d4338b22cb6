'use strict';
// The current transaction of each task, and its hooks.
const { AsyncLocalStorage } = require('node:async_hooks');

/** How long the tasks of a scope fail after a rollback. A task that lives longer serves other requests too. */
const FAILED_FOR_MS = 60_000;

const scopes = new AsyncLocalStorage();
const listeners = new Set();

/** One attempt of a caller, or one request to a service. Promises and timers inherit it, also beyond its end. */
class Scope {
  /** False once the work has returned, or the request has its response. */
  isOpen = true;

  /** 'committed', 'failed' or 'unknown', once the outcome is known. */
  state;

  /** The connections that are inside BEGIN. */
  transactions = new Set();

  /** The promises of the inner calls of `run` that have not returned. */
  parts = new Set();

  #outcome = Promise.withResolvers();
  #hooks = [];
  #ordinaryFromMs = Infinity;

  constructor(token, id) {
    this.token = token;
    this.id = id;
  }

  get isOrdinary() {
    return this.state !== undefined && performance.now() >= this.#ordinaryFromMs;
  }

  /** True if new work cannot join any more. An open BEGIN keeps the sidecar waiting, and may depend on that work. */
  get isLate() {
    return !this.isOpen && (this.state !== undefined || this.transactions.size === 0);
  }

  get outcome() {
    return this.#outcome.promise;
  }

  enter(work) {
    return scopes.run(this, work);
  }

  hold(hooks) {
    this.#hooks.push(hooks);
  }

  /** Records the outcome, and runs the hooks. `announces` is false if the listeners hear of it from another scope. */
  settle(state, announces = true) {
    this.isOpen = false;
    this.state = state;
    this.#ordinaryFromMs = state === 'committed' ? 0 : performance.now() + FAILED_FOR_MS;
    if (state === 'unknown') console.error(`The outcome of transaction ${this.id} is unknown. Its hooks do not run.`);
    return outside(async () => {
      await Promise.all(Array.from(announces ? listeners : [], one => this.#call(() => one(state, this.id))));
      this.#outcome.resolve(state);
      for (const hooks of this.#hooks.splice(0)) await this.#call(hooks[state]);
    });
  }

  async #call(hook) {
    try {
      await hook?.();
    } catch (error) {
      console.error(`A hook of transaction ${this.id} has failed.`, error);
    }
  }
}

/** The current scope, or undefined for ordinary work. */
function current() {
  const scope = scopes.getStore();
  return scope?.isOrdinary ? undefined : scope;
}

const token = () => current()?.token;
const outside = work => scopes.run(undefined, work);

/** Ties a callback to the current scope. Any other value is returned as it is. */
function bound(callback) {
  if (typeof callback !== 'function') return callback;
  const scope = scopes.getStore();
  return function (...args) {
    return scopes.run(scope, () => callback.apply(this, args));
  };
}

/**
 * Takes a connection from a pool, whose own work is ordinary. Late work first waits for the outcome, because the
 * transaction's next request may need that connection.
 */
function checkOut(take) {
  const scope = current();
  return scope?.isLate ? scope.outcome.then(() => outside(take)) : outside(take);
}

async function afterCommit(hook, afterRollback) {
  const scope = current();
  if (!scope) await hook();
  else if (!scope.state) scope.hold({ committed: hook, failed: afterRollback });
  else if (scope.state === 'failed') await outside(() => afterRollback?.());
}

function onEnded(listener) {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

module.exports = { Scope, afterCommit, bound, checkOut, current, onEnded, outside, token };
