// boss.mjs ID: three transactions each add a row and a job of pg-boss. The second fails. Each job counts its row.
import { run } from 'ccr-client';
import { setTimeout as pause } from 'node:timers/promises';
import pg from 'pg';
import { PgBoss } from 'pg-boss';

const prefix = process.argv[2], settings = { host: '127.0.0.1', user: 'ccr', database: 'orders' };
const pool = new pg.Pool(settings), boss = await new PgBoss(settings).start(), last = Promise.withResolvers();
await boss.createQueue('mail');
await boss.work('mail', { pollingIntervalSeconds: 0.5 }, async ([{ data: { id } }]) => {
  await pool.query("INSERT INTO ledger SELECT $1 || '-job-' || count(*) FROM ledger WHERE id = $1", [id]);
  if (id.endsWith('-3')) last.resolve();
});

for (const n of [1, 2, 3]) {
  await run(async () => {
    await pool.query('INSERT INTO ledger VALUES ($1)', [`${prefix}-${n}`]);
    await boss.send('mail', { id: `${prefix}-${n}` });
    await pause(700); // The worker looks for jobs meanwhile.
    if (n === 2) throw new Error('The customer has left.');
  }).catch(error => console.error(error.cause ?? error));
}
await last.promise;
await boss.stop();
await pool.end();
