// Prisma 7 keeps one client. Its pool hands out the connection of the current transaction.
// Usage: npx prisma generate && node with-prisma.mjs ID
import { AsyncLocalStorage } from 'node:async_hooks';
import { PrismaPg } from '@prisma/adapter-pg';
import pg from 'pg';
import { run } from '../ccr.mjs';
import { PrismaClient } from './generated/client.ts';

const port = process.env.PGPORT ?? 5433;
const pools = new AsyncLocalStorage();

class CurrentPool extends pg.Pool {
  connect() {
    return pools.getStore().connect();
  }

  query() { // Outside $transaction, Prisma merges the queries of different callers.
    throw new Error('Use this client only through withPrisma.');
  }
}

const prisma = new PrismaClient({ adapter: new PrismaPg(new CurrentPool()) });

/** Runs work(tx) as a transaction of Prisma, inside the token's transaction. */
export async function withPrisma(database, token, work) {
  const pool = new pg.Pool({ host: '127.0.0.1', port, database, user: token, max: 1 });
  pool.on('error', () => {}); // The query fails too.
  try {
    return await pools.run(pool, () => prisma.$transaction(work));
  } finally {
    await pool.end();
  }
}

if (import.meta.main) {
  const id = process.argv[2];
  await run(async token => {
    await withPrisma('orders', token, tx => tx.ledger.create({ data: { id } }));
    await withPrisma('stock', token, tx => tx.ledger.create({ data: { id } }));
  });
}
