'use strict';
// The driver pg. Before each query, its connection moves into that query's transaction, or out of its last one.
const { allowSocket } = require('../other-drivers.cjs');
const { wrap } = require('../patching.cjs');
const { bound, checkOut, current, outside } = require('../scope.cjs');

const UNKNOWN_SETTING = '42704', IDLE = 'I', TOKEN = /^ccr_[0-9a-f]{32}$/;

/** The methods by which the driver gives its responses to a query object, such as a cursor. */
const HANDLERS = [
  'handleRowDescription', 'handleDataRow', 'handlePortalSuspended', 'handleCommandComplete', 'handleEmptyQuery',
  'handleReadyForQuery', 'handleError', 'handleCopyInResponse', 'handleCopyData',
];

const memberships = new WeakMap();

/** The transaction that a connection has joined. It keeps the order of the connection's moves and queries. */
class Membership {
  /** The token after the last move. It is empty outside a transaction, and null after a move that has failed. */
  #token = '';
  #scope;
  #moved = Promise.resolve();
  #waiting = 0;

  constructor({ connection }) {
    connection.on('readyForQuery', ({ status }) => this.#scope?.transactions[status === IDLE ? 'delete' : 'add'](this));
    connection.on('end', () => this.#scope?.transactions.delete(this));
  }

  /** True if the connection can send a query now. */
  get isReady() {
    return this.#waiting === 0;
  }

  moveTo(scope, query) {
    const token = scope?.token ?? '';
    if (token === this.#token) return;
    this.#scope?.transactions.delete(this);
    [this.#token, this.#scope] = [token, scope];
    const set = () => query(`SET ccr_transaction = '${token}'`).catch(error => {
      if (token || error.code !== UNKNOWN_SETTING) throw error; // A server without the sidecar has nothing to leave.
    });
    const moved = this.#moved = this.#moved.then(set, set);
    this.whenMoved(() => {}).catch(() => {}); // The queries get the error.
    moved.catch(({ code }) => {
      if (this.#moved === moved) [this.#token, this.#moved] = [code === UNKNOWN_SETTING ? '' : null, Promise.resolve()];
    });
  }

  /** Sends a query after the last move, unless that fails. */
  whenMoved(send) {
    this.#waiting++;
    return this.#moved.then(() => {
      this.#waiting--;
      return send();
    }, error => {
      this.#waiting--;
      throw error;
    });
  }
}

/** The driver calls back from its socket, which belongs to no scope. */
function boundConfig(config) {
  if (typeof config.submit === 'function') {
    for (const name of HANDLERS.filter(one => config[one])) config[name] = bound(config[name]);
    return config;
  }
  if (!config.callback) return config;
  return Object.assign(Object.create(Object.getPrototypeOf(config)), config, { callback: bound(config.callback) });
}

function joinAndQuery(query, given, ...rest) {
  const scope = current();
  if (!given || (!scope && !memberships.has(this))) return query(given, ...rest);
  const config = boundConfig(given), args = rest.map(bound);
  if (TOKEN.test(this.user)) return query(config, ...args); // Such a connection has joined at its login.
  const membership = memberships.getOrInsertComputed(this, client => new Membership(client));
  membership.moveTo(scope, query);
  if (membership.isReady) return query(config, ...args);

  const result = membership.whenMoved(() => query(config, ...args));
  const callback = args.find(arg => typeof arg === 'function') ?? config.callback;
  if (!callback && !config.submit) return result;
  result.catch(callback ?? (error => config.handleError(error, this.connection)));
  return config.submit && config;
}

function patchClient({ prototype }) {
  wrap(prototype, 'query', joinAndQuery);
  wrap(prototype, 'connect', (connect, ...args) => {
    const callbacks = args.map(bound);
    return outside(() => connect(...callbacks));
  });
}

function patchConnection({ prototype }) {
  wrap(prototype, 'connect', function (connect, ...args) {
    allowSocket(this.stream);
    return connect(...args);
  });
}

function patchPool({ prototype }) {
  wrap(prototype, 'connect', (connect, callback) => {
    const inScope = bound(callback), result = checkOut(() => connect(inScope));
    return callback ? undefined : result;
  });

  // A release can open a connection, whose setup is ordinary work.
  wrap(prototype, 'newClient', (newClient, ...args) => outside(() => newClient(...args)));
}

module.exports = { patchClient, patchConnection, patchPool };
