// knex-transactions.mjs ID: commits the row ID-kept in orders, and no other row.
import assert from 'node:assert/strict';
import { run } from './ccr.mjs';
import { withKnex } from './with-knex.mjs';

const kept = { id: `${process.argv[2]}-kept` }, undone = { id: `${process.argv[2]}-undone` };

await run(async token => {
  await withKnex('orders', token, trx => trx('ledger').insert(kept));
  await assert.rejects(withKnex('orders', token, async trx => {
    await trx('ledger').insert(undone);
    await trx('ledger').insert(kept);
  }), { code: '23505' });
});
