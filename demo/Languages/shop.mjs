// The shop of ./ccr demo languages. Its clients place orders until its input ends, and print each step as "STATE ID".
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import pg from 'pg';
import { run } from './ccr.mjs';

const CLIENTS = 6;
let isOpen = true;
process.stdin.on('end', () => { isOpen = false; }).resume();

async function order(token, id, isCancelled) {
  const db = new pg.Client({ host: '127.0.0.1', database: 'orders', user: token });
  db.on('error', () => {}); // The query fails too.
  await db.connect();
  try {
    await db.query('INSERT INTO ledger (id) VALUES ($1)', [id]);
  } finally {
    await db.end();
  }
  const response = await fetch(`${process.env.CCR_CALLS}/billing/charges/${id}`, {
    method: 'POST',
    headers: { 'ccr-transaction': token },
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`Billing answered ${response.status}: ${text}`);
  if (isCancelled) throw new Error('The customer has cancelled the order.');
}

// Node.js may buffer its output. An order must not begin before its line is written.
const report = (state, id) => new Promise(resolve => process.stdout.write(`${state} ${id}\n`, resolve));

async function client() {
  for (let count = 1; isOpen; count++) {
    const id = randomUUID();
    await report('begun', id);
    try {
      await run(token => order(token, id, count % 10 === 0));
      await report('committed', id);
    } catch (error) {
      console.error(`${error.message} ${error.cause?.message ?? ''}`);
      await report(error.state, id);
      await pause(100);
    }
  }
}

await Promise.all(Array.from({ length: CLIENTS }, client));
