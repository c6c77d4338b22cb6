'use strict';
// Patches each copy of each library, whether the program loads it before this package or after it.
const { registerHooks } = require('node:module');
const { fileURLToPath } = require('node:url');
const { patchKnex } = require('./libraries/knex.cjs');
const { patchClient, patchConnection, patchPool } = require('./libraries/pg.cjs');
const { patchPrisma } = require('./libraries/prisma.cjs');
const { patchConnectionManager, patchTransaction } = require('./libraries/sequelize.cjs');
const { patchBroadcaster } = require('./libraries/typeorm.cjs');
const { refuseOtherDriver } = require('./other-drivers.cjs');

const LOADED = 'ccr-client.loaded';

/** Each function gets the exports of its file. */
const PATCHES = new Map([
  ['pg/lib/client.js', patchClient],
  ['pg/lib/connection.js', patchConnection],
  ['pg-pool/index.js', patchPool],
  ['knex/lib/client.js', patchKnex],
  ['sequelize/lib/dialects/abstract/connection-manager.js', patchConnectionManager],
  ['sequelize/lib/transaction.js', patchTransaction],
  ['typeorm/subscriber/Broadcaster.js', patchBroadcaster],
  ['@prisma/client/runtime/client.js', patchPrisma],
]);

const patched = new Set();
let hasSearched = false;

/** Returns the patch for a file, if it has one. Throws for a driver that cannot join. */
function patchFor(file) {
  const path = file.replaceAll('\\', '/');
  refuseOtherDriver(path);
  return PATCHES.get(path.split('/node_modules/').at(-1));
}

function patch(file, exports) {
  if (patched.has(file)) return;
  try {
    patchFor(file)(exports);
  } catch (cause) {
    throw new Error(`Ccr cannot join this version of ${file}. ${cause.message} Update ccr-client.`, { cause });
  }
  patched.add(file);
}

function patchCached() {
  for (const [file, { loaded, exports }] of Object.entries(require.cache)) {
    if (loaded && patchFor(file)) patch(file, exports);
  }
}

function patchLibraries() {
  patchCached();
  globalThis[Symbol.for(LOADED)] = patch;
  registerHooks({
    load(url, context, next) {
      const file = url.startsWith('file:') && fileURLToPath(url);
      if (!file || !patchFor(file)) return next(url, context);
      const module = next(url, context);
      const source = typeof module.source === 'string' ? module.source : new TextDecoder().decode(module.source);
      const call = `globalThis[Symbol.for('${LOADED}')](${JSON.stringify(file)}, module.exports)`;
      return { ...module, source: `${source}\n;${call};` };
    },
  });
}

/**
 * Node.js reads all static imports of an ES module before it runs this package, so the hook has missed those files.
 * They have run when the first transaction begins.
 */
function patchStaticImports() {
  if (!hasSearched) patchCached();
  hasSearched = true;
}

module.exports = { patchLibraries, patchStaticImports };
