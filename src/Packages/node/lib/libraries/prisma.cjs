'use strict';
// Prisma merges the queries of one tick, and sends them in the first one's scope. So each scope gets its own loader.
const { expect, wrap } = require('../patching.cjs');
const { current } = require('../scope.cjs');

const loadersOfScope = new WeakMap();

/** Prisma does not export the loader's class. A client without models has an instance, and never connects. */
function loaderOf(getPrismaClient) {
  const Client = getPrismaClient({
    activeProvider: 'postgresql',
    inlineSchema: '',
    parameterizationSchema: { strings: [], graph: 'AAAA' }, // It has no nodes.
    previewFeatures: [],
    runtimeDataModel: { models: {}, enums: {}, types: {} },
  });
  return new Client({ adapter: { provider: 'postgres', adapterName: 'ccr-client' } })._requestHandler?.dataloader;
}

function patchPrisma(runtime) {
  expect(runtime, 'getPrismaClient');
  const sample = loaderOf(runtime.getPrismaClient);
  expect(sample, 'request', 'options');
  const { constructor: Loader, request } = sample;
  wrap(Loader.prototype, 'request', function (original, query) {
    const scope = current();
    if (!scope) return original(query);
    const loaders = loadersOfScope.getOrInsertComputed(scope, () => new WeakMap());
    return request.call(loaders.getOrInsertComputed(this, () => new Loader(this.options)), query);
  });
}

module.exports = { patchPrisma };
