// The application of PackageTests.
import { compensated, middleware, run, send } from 'ccr-client';
import express from 'express';
import knex from 'knex';
import pg from 'pg';
import { Sequelize } from 'sequelize';
import { DataSource } from 'typeorm';

const url = `postgres://ccr@127.0.0.1:${process.env.PGPORT}/orders`;
const pool = new pg.Pool({ connectionString: url }), builder = knex({ client: 'pg', connection: url });
const databases = {
  pg: pool,
  knex: sql => builder.raw(sql),
  sequelize: new Sequelize(url, { logging: false }),
  typeorm: (await new DataSource({ type: 'postgres', url }).initialize()).manager,
};

const app = express().use(middleware);
app.post('/order', async ({ query: { via, id, text } }, response) => {
  const db = databases[via];
  response.send(await run(async () => {
    await compensated(db, 'app/refunds', { id, text }, key => console.error(`charged ${id} ${key}`));
    await send(db, 'app/receipts', text, { key: id, notBefore: new Date(Date.now() + 3000) });
    await send(db, 'app/receipts', text);
    if (id.endsWith('undone')) throw new Error('The work has failed.');
    return 'committed';
  }).catch(error => error.state));
});
app.post('/receipts', express.text({ type: '*/*' }), async ({ body }, response) => {
  await pool.query('INSERT INTO receipts VALUES ($1, now())', [body]);
  response.end();
});
app.post('/refunds', express.json(), (request, response) => {
  console.error(`refunded ${request.body?.id} ${request.get('ccr-message')}`);
  response.end();
});
app.listen(process.env.PORT, '127.0.0.1');
