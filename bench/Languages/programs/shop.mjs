// The clients of the benchmark "languages". Each line of input is a turn: "WAY[,WAY...] CLIENTS SECONDS".
// The answer has the number of transactions, and the seconds that they took.
import { request } from 'node:http';
import { createInterface } from 'node:readline';
import pg from 'pg';
import { run } from 'ccr-client';

const UPDATE = 'UPDATE account SET v = v + 1 WHERE id = $1', ROWS_OF_CLIENT = 100;
const { PGPORT, CCR_CALLS, ORDERS, STOCK, DOTNET_SHOP, PYTHON_DEPOT } = process.env;

// Each of 16 clients has a connection, as in the pools of .NET.
const poolOf = (url, port) => new pg.Pool({
  connectionString: Object.assign(new URL(url), port && { port }).href, max: 16, idleTimeoutMillis: 0,
});
const orders = poolOf(ORDERS), stock = poolOf(STOCK);
const viaSidecar = { orders: poolOf(ORDERS, PGPORT), stock: poolOf(STOCK, PGPORT) };

function post(url) {
  return new Promise((resolve, reject) => {
    const answered = response => response.resume().on('end', () =>
      response.statusCode < 300 ? resolve() : reject(new Error(`${url} answered ${response.statusCode}.`)));
    request(url, { method: 'POST' }, answered).on('error', reject).end();
  });
}

const ways = {
  'sidecar-databases': row => run(async () => {
    await viaSidecar.orders.query(UPDATE, [row]);
    await viaSidecar.stock.query(UPDATE, [row]);
  }),
  'sidecar-service': row => run(async () => {
    await viaSidecar.orders.query(UPDATE, [row]);
    await post(`${CCR_CALLS}/depot/${row}`);
  }),
  'dotnet-databases': row => post(`${DOTNET_SHOP}databases/${row}`),
  'dotnet-service': row => post(`${DOTNET_SHOP}service/${row}`),
  'separate-databases': async row => {
    await orders.query(UPDATE, [row]);
    await stock.query(UPDATE, [row]);
  },
  'separate-service': async row => {
    await orders.query(UPDATE, [row]);
    await post(`${PYTHON_DEPOT}${row}`);
  },
};

async function turn(names, clients, seconds) {
  const began = performance.now();
  let count = 0;
  await Promise.all(Array.from({ length: clients }, async (_, client) => {
    for (let done = 0; performance.now() < began + seconds * 1000; done++, count++) {
      await ways[names[client % names.length]](client * ROWS_OF_CLIENT + done % ROWS_OF_CLIENT);
    }
  }));
  return `${count} ${(performance.now() - began) / 1000}`;
}

for await (const line of createInterface({ input: process.stdin })) {
  const [names, clients, seconds] = line.split(' ');
  console.log(await turn(names.split(','), Number(clients), Number(seconds)));
}
