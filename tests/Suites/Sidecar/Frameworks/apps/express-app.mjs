// The application of FrameworkTest, in Express. Its argument names the ORM.
import { afterCommit, middleware, run } from './ccr-express.cjs';
import { once } from 'node:events';
import express from 'express';

const { CCR_CALLS, DIRECT_PORT, PGPORT, PORT } = process.env;
const host = '127.0.0.1', user = 'ccr', max = 3;

// Each opens a database. `own` inserts a row in a transaction of the ORM, with hooks, and then calls `last` in it.
const orms = {
  async pg(database, port) {
    const { Pool, Query } = (await import('pg')).default;
    const pool = new Pool({ host, port, user, database, max });
    async function withClient(work) {
      const client = await pool.connect();
      return work(client).finally(() => client.release());
    }
    const transaction = (begin, text, last) => withClient(client => client.query(begin)
      .then(() => client.query(text)).then(last)
      .then(() => client.query('COMMIT'), error => client.query('ROLLBACK').then(() => Promise.reject(error))));
    return {
      sql: text => withClient(client => once(client.query(new Query(text)), 'end')),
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
};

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
  return work(request).catch(() => console.error(`refused ${request.query.id}`));
});
app.listen(PORT, host);
