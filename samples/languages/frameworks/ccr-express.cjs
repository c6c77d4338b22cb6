// Ccr for Express, with pg, Knex, Sequelize or TypeORM. Copy this file into your program, and load it before those.
// Then make `app.use(ccr.middleware)` the first middleware.
const { AsyncLocalStorage, AsyncResource } = require('node:async_hooks');
const { subscribe } = require('node:diagnostics_channel');
const { connect } = require('node:net');
const { createInterface } = require('node:readline');
const pg = require('pg');

const HEADER = 'ccr-transaction';
const CALLS = new URL(process.env.CCR_CALLS ?? 'http://127.0.0.1:3500').origin;
const FAILED = { state: 'failed', error: 'No connection to the sidecar. The transaction did not commit.' };
const UNKNOWN = { state: 'unknown', error: 'No answer from the sidecar. The transaction may have committed.' };
const ENDED = 'ended'; // The sidecar rejects this token, so work that comes too late fails.
const UNKNOWN_SETTING = '42704';

// A scope is one attempt of a caller, or one request to a service.
const scopes = new AsyncLocalStorage();
const outside = work => scopes.run(undefined, work);
const errorOf = ({ error, state, code, id }, cause) => Object.assign(new Error(error, { cause }), { state, code, id });

/** The current transaction's token. */
const token = () => scopes.getStore()?.token;

function openSidecar(first) {
  const socket = connect(process.env.CCR_SOCKET ?? 'ccr.sock').on('error', () => {}); // The next read sees the error.
  const lines = createInterface({ input: socket })[Symbol.asyncIterator]();
  const say = line => new Promise(resolve => socket.write(`${line}\n`, error => resolve(!error)));
  const read = ifLost => lines.next().then(line => JSON.parse(line.value)).catch(() => ifLost);
  say(JSON.stringify({ version: 1, ...first }));
  return { say, read, close: () => socket.destroy() };
}

/**
 * Runs the work in a transaction, again after a conflict. Inside a transaction, it is a part of that one. An error has
 * the `state` 'failed', or 'unknown' if the transaction may have committed. Its `cause` is what the work threw.
 */
async function run(work, options = {}) {
  if (token()) return work();
  const sidecar = openSidecar(options);
  let reply = await sidecar.read(FAILED), result, thrown;
  while (reply.state === 'open') {
    const scope = { token: reply.token, id: reply.id, hooks: [] };
    thrown = [];
    result = await scopes.run(scope, async () => work()).catch(error => thrown.push(error));
    scope.token = ENDED;
    const mayCommit = await sidecar.say(thrown.length ? 'rollback' : 'commit') && !thrown.length;
    reply = await sidecar.read({ ...mayCommit ? UNKNOWN : FAILED, id: scope.id });
    await settle(scope, reply.state);
  }
  sidecar.close();
  if (reply.state !== 'committed') throw errorOf(reply, thrown?.[0]);
  return result;
}

function middleware(request, response, next) {
  if (!(HEADER in request.headers)) return outside(next);
  const scope = { token: request.headers[HEADER], id: request.headers[`${HEADER}-id`], hooks: [], isRequest: true };
  if (!/^[\w-]+$/.test(scope.token)) return response.status(400).send(`The header ${HEADER} is not a token.`);
  response.setHeader(HEADER, 'joined');
  wrap(response, 'end', (end, ...args) => {
    const ended = () => {
      scope.token = ENDED;
      return end(...args);
    };
    if (!scope.watching || scope.isWatched) return ended();
    scope.watching.then(ended).catch(error => response.destroy(error));
    return response;
  });
  scopes.run(scope, () => {
    // Listeners, such as those of a parser for uploads, would otherwise run outside the transaction.
    for (const stream of [request, response]) stream.emit = AsyncResource.bind(stream.emit, 'ccr', stream);
    next();
  });
}

/** Runs the hook after the real commit, or at once outside a transaction. */
async function afterCommit(hook, afterRollback) {
  const scope = scopes.getStore();
  if (!scope) return hook();
  if (scope.token === ENDED) throw new Error('The transaction has ended. Register the hook before the response.');
  scope.hooks.push({ committed: hook, failed: afterRollback });
  if (scope.isRequest) await (scope.watching ??= outside(() => watch(scope)));
}

async function watch(scope) {
  const sidecar = openSidecar({ watch: scope.token });
  const reply = await sidecar.read(FAILED);
  scope.isWatched = reply.state === 'watching';
  Promise.resolve(scope.isWatched ? sidecar.read(UNKNOWN) : FAILED)
    .then(({ state }) => settle(scope, state)).finally(sidecar.close);
  if (!scope.isWatched) throw errorOf(reply);
}

async function settle({ id, hooks }, state) {
  if (state === 'unknown') return console.error(`The outcome of transaction ${id} is unknown. Its hooks do not run.`);
  for (const hook of hooks) {
    try {
      await (state === 'committed' ? hook.committed : hook.failed)?.();
    } catch (error) {
      console.error(`A hook of transaction ${id} has failed.`, error);
    }
  }
}

/** Replaces a method. The wrapper gets the original as its first argument. */
function wrap(owner, name, wrapper) {
  const original = owner[name];
  owner[name] = function (...args) {
    return wrapper.call(this, original.bind(this), ...args);
  };
}

function ifInstalled(name, patch) {
  try {
    require.resolve(name);
  } catch {
    return;
  }
  patch(require(name));
}

// A callback of pg would otherwise run in the scope of whoever has opened or released the connection.
const bound = args => args.map(arg => typeof arg === 'function' ? AsyncResource.bind(arg) : arg);
const joins = new WeakMap();

// Before each query, a connection moves into the query's transaction, or out of its last one.
for (const { Client } of [pg, pg.native].filter(Boolean)) {
  wrap(Client.prototype, 'query', function (query, config, ...rest) {
    const wanted = token() ?? '', args = bound(rest), last = joins.get(this);
    if (!last && !wanted) return query(config, ...args);
    if (last?.token !== wanted) {
      const set = () => query(`SET ccr_transaction = '${wanted}'`).catch(error => {
        if (wanted || error.code !== UNKNOWN_SETTING) throw error; // A real server has nothing to leave.
      });
      const join = { token: wanted, done: last ? last.done.then(set, set) : set() };
      join.done.catch(() => { join.token = null; }); // The next query tries again.
      joins.set(this, join);
    }
    const result = joins.get(this).done.then(() => query(config, ...args));
    const callback = args.find(arg => typeof arg === 'function') ?? config.callback;
    if (!callback && !config.submit) return result;
    result.catch(callback ?? (error => config.handleError(error, this.connection)));
    return config.submit && config;
  });
}

// The setup of a pool's new connection is ordinary work.
wrap(Object.getPrototypeOf(pg.Pool.prototype), 'connect', (original, ...args) => original(...bound(args)));
wrap(Object.getPrototypeOf(pg.Pool.prototype), 'newClient', (original, ...args) => outside(() => original(...args)));

ifInstalled('knex', ({ Client }) => wrap(Client.prototype, 'getPoolSettings', (original, config) => {
  const settings = original(config);
  wrap(settings, 'create', outside);
  return settings;
}));

ifInstalled('sequelize', ({ Transaction }) => {
  const { prototype } = require('sequelize/lib/dialects/abstract/connection-manager');
  wrap(prototype, '_connect', (original, config) => outside(() => original(config)));
  wrap(prototype, 'getConnection', (original, options) => outside(() => original(options)));
  wrap(Transaction.prototype, 'afterCommit', function (original, hook) {
    original(() => afterCommit(() => hook.call(this, this)));
  });
});

ifInstalled('typeorm/subscriber/Broadcaster', ({ Broadcaster }) => {
  wrap(Broadcaster.prototype, 'broadcast', function (broadcast, event, ...args) {
    const runner = this.queryRunner, { data, connection: { subscribers } } = runner;
    const isHeld = event === 'AfterTransactionCommit' && token()
      && subscribers.some(one => one.afterTransactionCommit ?? one.afterTransactionRollback);
    if (!isHeld) return broadcast(event, ...args);
    // Subscribers keep their state in the event's query runner, and query through it. It is released by then.
    const later = name => async () => {
      const { isReleased } = runner;
      if (isReleased) runner.isReleased = runner.databaseConnection = runner.databaseConnectionPromise = false;
      runner.data = data;
      await broadcast(name).finally(() => isReleased && runner.release());
    };
    return afterCommit(later(event), later('AfterTransactionRollback'));
  });
});

// fetch publishes each request here, also that of a redirect.
subscribe('undici:request:create', ({ request }) => {
  if (new URL(request.origin).origin === CALLS) request.addHeader(HEADER, token() ?? 'none');
});

module.exports = { run, middleware, afterCommit, token };
