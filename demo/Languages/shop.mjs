// The shop of ./ccr demo languages. Its clients place orders until its input ends, and print each step as "STATE ID".
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import pg from 'pg';
import { run } from 'ccr-client';

const CLIENTS = 6;
let isOpen = true;
process.stdin.on('end', () => { isOpen = false; }).resume();

// Transactions and ordinary work share this pool. A lost connection also fails its query.
const pool = new pg.Pool({ host: '127.0.0.1', database: 'orders', max: 4 }).on('error', () => {});

async function post(path) {
  const response = await fetch(`${process.env.CCR_CALLS}/billing/${path}`, { method: 'POST' });
  const text = await response.text();
  if (!response.ok) throw new Error(`Billing answered ${response.status}: ${text}`);
}

async function order(id, isCancelled) {
  await pool.query('INSERT INTO ledger (id) VALUES ($1)', [id]);
  await post(`charges/${id}`);
  if (isCancelled) throw new Error('The customer has cancelled the order.');
}

async function note(id) {
  await pool.query('INSERT INTO notes (id) VALUES ($1)', [id]);
  await post(`notes/${id}`);
  await report('noted', id);
}

// Node.js may buffer its output. An order must not begin before its line is written.
const report = (state, id) => new Promise(resolve => process.stdout.write(`${state} ${id}\n`, resolve));

async function client() {
  for (let count = 1; isOpen; count++) {
    const id = randomUUID();
    await report('begun', id);
    try {
      await run(() => order(id, count % 10 === 0));
      await report('committed', id);
    } catch (error) {
      console.error(`${error.message} ${error.cause?.message ?? ''}`);
      await report(error.state, id);
      await pause(100);
    }
    await note(id).catch(error => console.error(error.message));
  }
}

await Promise.all(Array.from({ length: CLIENTS }, client));
