// Knex runs its transaction on a connection that it is given. Usage: node with-knex.mjs ID
import { fileURLToPath } from 'node:url';
import Knex from 'knex';
import pg from 'pg';
import { run } from './ccr.mjs';

const port = process.env.PGPORT ?? 5433;
const knex = Knex({ client: 'pg' }); // Without connection settings, Knex has no pool.

/** Runs work(trx) as a transaction of Knex, inside the token's transaction. */
export async function withKnex(database, token, work) {
  const connection = new pg.Client({ host: '127.0.0.1', port, database, user: token });
  connection.on('error', () => {}); // The query fails too.
  await connection.connect();
  try {
    return await knex.transaction(work, { connection });
  } finally {
    await connection.end();
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const id = process.argv[2];
  await run(async token => {
    await withKnex('orders', token, trx => trx('ledger').insert({ id }));
    await withKnex('stock', token, trx => trx('ledger').insert({ id }));
  });
}
