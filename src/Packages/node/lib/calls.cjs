'use strict';
// Gives each request to the sidecar's port for calls its token. Each step of a redirect is a request of its own.
const { subscribe } = require('node:diagnostics_channel');
const { token } = require('./scope.cjs');

const HEADER = 'ccr-transaction';

function addTokenToCalls() {
  const calls = new URL(process.env.CCR_CALLS ?? 'http://127.0.0.1:3500');
  const value = () => token() ?? 'none';

  subscribe('undici:request:create', ({ request }) => {
    if (new URL(request.origin).origin !== calls.origin) return;
    const hasOwn = request.headers.some((name, at) => at % 2 === 0 && name.toLowerCase() === HEADER);
    if (!hasOwn) request.addHeader(HEADER, value());
  });

  subscribe('http.client.request.created', ({ request }) => {
    const isCall = request.host === calls.hostname && request.getHeader('host') === calls.host;
    if (isCall && !request.headersSent && !request.hasHeader(HEADER)) request.setHeader(HEADER, value());
  });
}

module.exports = { HEADER, addTokenToCalls };
