// A caller with pg. It writes an order to two databases, and has the service billing charge for it.
// Usage: node shop.mjs ID
import pg from 'pg';
import { run } from './ccr.mjs';

const port = process.env.PGPORT ?? 5433;
const calls = process.env.CCR_CALLS ?? 'http://127.0.0.1:3500';

async function insert(database, token, id) {
  const db = new pg.Client({ host: '127.0.0.1', port, database, user: token });
  db.on('error', () => {}); // The query fails too. Without a listener, a broken connection would end the process.
  await db.connect();
  try {
    await db.query('INSERT INTO ledger (id) VALUES ($1)', [id]);
  } finally {
    await db.end();
  }
}

const id = process.argv[2];
await run(async token => {
  await insert('orders', token, id);
  await insert('stock', token, id);
  const response = await fetch(`${calls}/billing/charges/${encodeURIComponent(id)}`, {
    method: 'POST',
    headers: { 'ccr-transaction': token },
  });
  if (!response.ok) throw new Error(`Billing answered ${response.status}: ${await response.text()}`);
});
console.log('committed');
