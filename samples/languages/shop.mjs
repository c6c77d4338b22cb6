// A caller with pg. It writes an order to two databases, and has the service billing charge for it.
// Usage: node shop.mjs ID. PGUSER and PGPASSWORD are those of the sidecar's connection strings.
import { run } from 'ccr-client';
import pg from 'pg';

const port = process.env.PGPORT ?? 5433;
const calls = process.env.CCR_CALLS ?? 'http://127.0.0.1:3500';
const [orders, stock] = ['orders', 'stock'].map(database =>
  new pg.Pool({ host: '127.0.0.1', port, database, allowExitOnIdle: true }).on('error', console.error));

const id = process.argv[2];
await run(async () => {
  await orders.query('INSERT INTO ledger (id) VALUES ($1)', [id]);
  await stock.query('INSERT INTO ledger (id) VALUES ($1)', [id]);
  const response = await fetch(`${calls}/billing/charges/${encodeURIComponent(id)}`, { method: 'POST' });
  if (!response.ok) throw new Error(`Billing answered ${response.status}: ${await response.text()}`);
});
console.log('committed');
