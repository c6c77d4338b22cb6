// prisma-transactions.mjs ID: commits the rows ID-0, ID-2 and ID-4 in orders. Six transactions share the client.
import assert from 'node:assert/strict';
import { run } from './ccr.mjs';
import { withPrisma } from './prisma/with-prisma.mjs';

const outcomes = await Promise.allSettled([0, 1, 2, 3, 4, 5].map(n => run(async token => {
  const kept = { id: `${process.argv[2]}-${n}` };
  await withPrisma('orders', token, tx => tx.ledger.create({ data: kept }));
  await assert.rejects(withPrisma('orders', token, async tx => {
    await tx.ledger.create({ data: { id: `${kept.id}-undone` } });
    await tx.ledger.create({ data: kept });
  }), { code: 'P2002' });
  assert.deepEqual(await withPrisma('orders', token, tx => tx.ledger.findUnique({ where: kept })), kept);
  if (n % 2 === 1) throw new Error('odd');
})));

assert.deepEqual(outcomes.flatMap(outcome => outcome.reason?.cause?.message ?? []), ['odd', 'odd', 'odd']);
