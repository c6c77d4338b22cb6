// prisma-batch.mjs ID: ordinary work and two transactions look for an uncommitted row in the same tick.
import { run } from 'ccr-client';
import assert from 'node:assert/strict';
import { PrismaPg } from '@prisma/adapter-pg';
import { PrismaClient } from './generated/client.ts';

const id = process.argv[2];
const prisma = new PrismaClient({ adapter: new PrismaPg({ host: '127.0.0.1', user: 'ccr', database: 'orders' }) });
const [written, begun, signal] = Array.from({ length: 3 }, () => Promise.withResolvers());
const find = () => signal.promise.then(() => prisma.ledger.findUnique({ where: { id } }));

const own = run(async () => {
  await prisma.ledger.create({ data: { id } });
  written.resolve();
  return find().finally(() => Promise.all([other, ordinary]));
});
await written.promise;
const other = run(() => {
  begun.resolve();
  return find();
});
await begun.promise;
const ordinary = find();
signal.resolve();

assert.deepEqual(await Promise.all([own, other, ordinary]), [{ id }, null, null]);
await prisma.$disconnect();
