'use strict';
// The service's side of a transaction, for Express and Connect.
const { HEADER } = require('./calls.cjs');
const { watch } = require('./control.cjs');
const { patchStaticImports } = require('./loading.cjs');
const { wrap } = require('./patching.cjs');
const { Scope, bound, outside } = require('./scope.cjs');

const READS = ['GET', 'HEAD', 'OPTIONS', 'QUERY'], MESSAGE = 'ccr-message';
const scopeOfRequest = new WeakMap();

/**
 * The outcome of each open transaction that has a successful request here. Its later requests share that watch,
 * because the sidecar limits its connections.
 */
const outcomeOfTransaction = new Map();

function middleware(request, response, next) {
  // Only the sidecar has a token for a message.
  const token = request.headers[HEADER] ?? (MESSAGE in request.headers ? '' : undefined);
  const id = request.headers[`${HEADER}-id`];
  if (token === undefined) return outside(next);
  if (scopeOfRequest.has(request)) return scopeOfRequest.get(request).enter(next);
  if (!/^[\w-]+$/.test(token)) return refuse(response, 400, `The header ${HEADER} is not a token.`);
  patchStaticImports();
  const scope = new Scope(token, id);
  scopeOfRequest.set(request, scope);
  outside(() => serve(scope, request, response, next)).catch(next);
}

async function serve(scope, request, response, next) {
  const shared = MESSAGE in request.headers ? undefined : outcomeOfTransaction.get(scope.id);
  const { outcome, error } = shared ? { outcome: shared } : await watch(scope.token);
  if (!outcome) return refuse(response, 500, `The request cannot join its transaction. ${error}`);

  if (!shared) outcome.then(state => scope.settle(state));
  whenAnswered(scope, response, () => {
    scope.isOpen = false;
    const stays = keepsWork(request, response);
    if (!shared) {
      if (stays && scope.id) share(scope.id, outcome);
    } else if (stays) {
      outcome.then(state => scope.settle(state, false));
    } else {
      scope.settle('failed');
    }
  });

  // Other drivers are refused, so a request without a query has really written nothing.
  response.setHeader(HEADER, 'joined');
  scope.enter(() => {
    // Listeners, such as those of a parser for uploads, would otherwise run outside the transaction.
    for (const stream of [request, response]) stream.emit = bound(stream.emit);
    next();
  });
}

/** Calls back once, when the response ends or its connection closes. The response waits for inner calls of `run`. */
function whenAnswered(scope, response, callback) {
  let isAnswered = false;
  function answer() {
    if (isAnswered) return;
    isAnswered = true;
    callback();
  }

  response.once('close', answer);
  wrap(response, 'end', function end(original, ...args) {
    // A part that has begun to stream the response may be waiting for its end.
    if (scope.parts.size > 0 && !response.headersSent) {
      Promise.all(scope.parts).then(() => end(original, ...args)).catch(error => response.destroy(error));
      return response;
    }
    answer();
    return original(...args);
  });
}

/** The sidecar undoes a request by its status. */
function keepsWork({ method }, { statusCode }) {
  return statusCode < 400 && (READS.includes(method) || ![307, 308].includes(statusCode));
}

function share(id, outcome) {
  outcomeOfTransaction.set(id, outcome);
  outcome.then(() => outcomeOfTransaction.delete(id));
}

function refuse(response, status, text) {
  response.writeHead(status, { 'content-type': 'text/plain' }).end(text);
}

module.exports = { middleware };
