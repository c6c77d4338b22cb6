// The application of FrameworkTest, in Express. Its argument names the ORM.
import * as ccr from 'ccr-client';
import { once } from 'node:events';
import { request as send } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { inspect } from 'node:util';
import express from 'express';
import pg from 'pg';

const { afterCommit, middleware, run } = ccr;
const { CCR_CALLS, DIRECT_PORT, PGPORT, PORT } = process.env;
const host = '127.0.0.1', user = 'ccr', max = 3;

// Without a listener, the loss of an idle connection would end the process.
const poolOf = (database, port) => new pg.Pool({ host, port, user, database, max }).on('error', () => {});

// Each opens a database. `own` inserts a row in a transaction of the ORM, with hooks, and then calls `last` in it.
const orms = {
  async pg(database, port) {
    const pool = poolOf(database, port);
    async function withClient(work) {
      const client = await pool.connect();
      return work(client).finally(() => client.release());
    }
    const transaction = (begin, text, last) => withClient(client => client.query(begin)
      .then(() => client.query(text)).then(last)
      .then(() => client.query('COMMIT'), error => client.query('ROLLBACK').then(() => Promise.reject(error))));
    return {
      sql: text => withClient(client => once(client.query(new pg.Query(text)), 'end')),
      strict: text => transaction('BEGIN ISOLATION LEVEL SERIALIZABLE', text),
      insert: id => new Promise((resolve, reject) => pool.query('SELECT 1', () =>
        pool.query('INSERT INTO ledger VALUES ($1)', [id], error => error ? reject(error) : resolve()))),
      own: (id, hooks, last) => transaction('BEGIN', `INSERT INTO ledger VALUES ('${id}')`, last)
        .then(() => afterCommit(hooks.committed, hooks.undone)),
    };
  },
  async knex(database, port) {
    const knex = (await import('knex')).default({
      client: 'pg', connection: { host, port, user, database }, pool: { min: 0, max },
    });
    return {
      sql: text => knex.raw(text),
      strict: text => knex.transaction(trx => trx.raw(text), { isolationLevel: 'serializable' }),
      insert: id => knex('ledger').insert({ id }),
      own: (id, hooks, last) => knex.transaction(trx => trx('ledger').insert({ id }).then(last))
        .then(() => afterCommit(hooks.committed, hooks.undone)),
    };
  },
  async sequelize(database, port) {
    const { Sequelize, DataTypes } = await import('sequelize');
    const db = new Sequelize({
      dialect: 'postgres', host, port, username: user, database, pool: { max }, logging: false,
    });
    const Entry = db.define(
      'ledger', { id: { type: DataTypes.TEXT, primaryKey: true } }, { freezeTableName: true, timestamps: false });
    return {
      sql: text => db.query(text),
      strict: text => db.transaction({ isolationLevel: 'SERIALIZABLE' },
        transaction => db.query(text, { transaction })),
      insert: id => Entry.create({ id }).then(() => Entry.findAndCountAll({ where: { id } })),
      own: (id, hooks, last) => db.transaction(transaction => {
        transaction.afterCommit(hooks.committed);
        return Entry.create({ id }, { transaction }).then(last);
      }),
    };
  },
  async typeorm(database, port) {
    const { DataSource, EntitySchema } = await import('typeorm');
    const entities = [new EntitySchema({ name: 'ledger', columns: { id: { type: 'text', primary: true } } })];
    const db = new DataSource({ type: 'postgres', host, port, username: user, database, entities, poolSize: max });
    (await db.initialize()).subscribers.push({
      async afterTransactionCommit({ queryRunner, manager }) {
        await manager.query('SELECT 1');
        await queryRunner.data.committed?.();
      },
      afterTransactionRollback: ({ queryRunner }) => queryRunner.data.undone?.(),
    });
    return {
      sql: text => db.query(text),
      strict: text => db.transaction('SERIALIZABLE', manager => manager.query(text)),
      insert: id => db.manager.insert('ledger', { id }),
      own: (id, hooks, last) => db.transaction(manager => {
        manager.queryRunner.data = hooks;
        return manager.insert('ledger', { id }).then(last);
      }),
    };
  },
  async prisma(database, port) {
    const { PrismaPg } = await import('@prisma/adapter-pg'), { PrismaClient } = await import('./generated/client.ts');
    const db = new PrismaClient({ adapter: new PrismaPg({ host, port, user, database, max }) });
    return {
      sql: text => db.$executeRawUnsafe(text),
      strict: text => db.$transaction(tx => tx.$executeRawUnsafe(text), { isolationLevel: 'Serializable' }),
      insert: id => db.ledger.create({ data: { id } }).then(() => db.ledger.findUniqueOrThrow({ where: { id } })),
      own: (id, hooks, last) => db.$transaction(tx => tx.ledger.create({ data: { id } }).then(last))
        .then(() => afterCommit(hooks.committed, hooks.undone)),
    };
  },
  async drizzle(database, port) {
    const { pgTable, text } = await import('drizzle-orm/pg-core');
    const db = (await import('drizzle-orm/node-postgres')).drizzle(poolOf(database, port));
    const ledger = pgTable('ledger', { id: text() });
    return {
      sql: text => db.execute(text),
      strict: text => db.transaction(tx => tx.execute(text), { isolationLevel: 'serializable' }),
      insert: async id => await db.insert(ledger).values({ id }),
      own: (id, hooks, last) => db.transaction(tx => tx.insert(ledger).values({ id }).then(last))
        .then(() => afterCommit(hooks.committed, hooks.undone)),
    };
  },
};
const open = orms[process.argv[2]];
const orders = await open('orders', PGPORT), stock = await open('stock', PGPORT);
const direct = await open('orders', DIRECT_PORT);

async function call(path, method) {
  const response = await fetch(`${CCR_CALLS}/billing/${path}`, { method });
  if (!response.ok) throw new Error(await response.text());
}

const steps = {
  write: id => orders.insert(id).then(() => stock.insert(id)),
  hooked: (id, last) => orders.own(`${id}-own`, {
    committed: () => stock.insert(`${id}-hook`).then(() => console.error(`committed ${id}`)),
    undone: () => console.error(`undone ${id}`),
  }, last),
  undone: id => steps.hooked(`${id}-undone`, steps.fail).catch(() => {}),
  strict: id => orders.strict(`SELECT write_level('${id}')`),
  fail: () => Promise.reject(new Error('The work has failed.')),
  conflict: () => orders.sql('SELECT conflict()'),
  call: id => call(`charges/${id}`, 'POST'),
  careless: () => call('careless', 'POST'),
  direct: id => direct.insert(id),
  away: id => call(`away/${id}`, 'GET'),
  http: async id => (await once(send(`${CCR_CALLS}/billing/charges/${id}`, { method: 'POST' }).end(), 'response'))[0]
    .resume(),

  // The handler does not wait for these two. The third fails unless it sees their rows.
  begun: id => new Promise(begun => steps.hooked(id, () => {
    begun();
    return pause(200).then(() => stock.insert(id));
  })),
  part: id => void run(() => orders.insert(id).then(() => pause(200)).then(() => stock.insert(id))),
  seen: id => orders.sql(`SELECT 1 / count(*) FROM ledger WHERE id LIKE '${id}%'`)
    .then(() => stock.sql(`SELECT 1 / count(*) FROM ledger WHERE id = '${id}'`)),

  // One request starts a timer that writes the rows of all requests.
  timer: () => setInterval(() => batch.splice(0).forEach(id => orders.insert(id).catch(console.error)), 10),
  batched: id => pause(50, batch.push(id)),
};
const batch = [];
ccr.onEnded?.((outcome, id) => console.error(`${id} has ended: ${outcome}`));

async function work({ query }) {
  for (const step of query.do.split(',')) await steps[step](query.id);
}

const app = express();
app.use(middleware);
app.use((request, response, next) => request.path === '/early' ? response.redirect('/early/') : next());
app.post('/work', (request, response) => work(request).then(() => response.sendStatus(Number(request.query.status))));
app.post('/run', async (request, response) => {
  await orders.insert(`${request.query.id}-before`);
  const state = await run(() => work(request)).then(() => 'committed', error => error.state);
  await orders.insert(`${request.query.id}-after`);
  response.send(state);
});
app.post('/stream', (request, response, next) =>
  request.resume().on('end', () => work(request).then(() => response.end(), next)));
app.post('/late', (request, response) => {
  response.end();
  const refusal = error => inspect(error).includes(`transaction ${request.get('ccr-transaction-id')}`) &&
    inspect(error).includes('after-commit hook') ? 'refused' : inspect(error);
  return work(request).then(() => 'done', refusal).then(end => console.error(`${end} ${request.query.id}`));
});
app.listen(PORT, host);
