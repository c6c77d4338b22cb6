// Vendure, with its search index, its job table and its worker. A subscriber reads each new product, and logs it.
const ccr = process.env.CCR_SOCKET && require('ccr-client');
process.env.VENDURE_DISABLE_TELEMETRY = 'true';
const vendure = require('@vendure/core');

const { PORT, PGPORT } = process.env;

async function start() {
  const app = await vendure.bootstrap({
    apiOptions: {
      hostname: '127.0.0.1',
      port: Number(PORT),
      middleware: ccr ? [{ handler: ccr.middleware, route: '/', beforeListen: true }] : [],
    },
    authOptions: { tokenMethod: 'bearer', superadminCredentials: { identifier: 'admin', password: 'a-test-password' } },
    dbConnectionOptions: {
      type: 'postgres', host: '127.0.0.1', port: Number(PGPORT), username: 'ccr', database: 'application',
      synchronize: true,
    },
    paymentOptions: { paymentMethodHandlers: [] },
    logger: new vendure.DefaultLogger({ level: vendure.LogLevel.Warn }),
    plugins: [vendure.DefaultJobQueuePlugin, vendure.DefaultSearchPlugin],
  }, {
    onBeforeAppListen: ready => ready.get(vendure.EventBus).ofType(vendure.ProductEvent).subscribe(async event => {
      const stored = await ready.get(vendure.ProductService).findOne(event.ctx, event.entity.id);
      console.error(`event ${event.input.translations[0].name} ${event.type}, and ${stored ? 'stored' : 'missing'}`);
    }),
  });
  await app.get(vendure.JobQueueService).start();
}

start();
