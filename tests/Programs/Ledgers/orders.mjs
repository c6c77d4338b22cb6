// orders.mjs PORT sqlite|valkey: the shop's interface, a large download, and writes to the file "data".
// A worker thread has SQLite.
import { appendFile, open } from 'node:fs/promises';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { DatabaseSync } from 'node:sqlite';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';

const EXPORTED_ROWS = 40_960;

function inSqlite() {
  const worker = new Worker(new URL(import.meta.url));
  const waiting = [];
  worker.on('message', result => waiting.shift()(result));
  const ask = id => new Promise(resolve => {
    waiting.push(resolve);
    worker.postMessage(id);
  });
  return { add: ask, all: () => ask(null) };
}

function inValkey() {
  const ask = async command => (await text(connect(6379, '127.0.0.1').end(`${command}\r\n`))).trim().split('\r\n');
  return {
    add: async id => /^:(\d+)$/.exec((await ask(`RPUSH orders ${id}`))[0])[1],
    all: async () => (await ask('LRANGE orders 0 -1')).filter(line => !/^[*$]/.test(line)),
  };
}

function* exported() {
  for (let row = 0; row < EXPORTED_ROWS; row++) {
    yield `${String(row).padStart(1023, '0')}\n`;
  }
}

async function overwrite() {
  await using file = await open('data', 'r+');
  await file.write(crypto.randomUUID(), Math.floor(Math.random() * ((await file.stat()).size - 100)));
}

const numbered = (id, index) => `${id} ${index + 1}\n`;

async function answer(store, verb, id) {
  switch (verb) {
    case 'append': return appendFile('data', crypto.randomUUID());
    case 'overwrite': return overwrite();
    default: return id ? String(await store.add(id)) : (await store.all()).map(numbered).join('');
  }
}

if (isMainThread) {
  const store = process.argv[3] === 'valkey' ? inValkey() : inSqlite();
  createServer(async (request, response) => {
    const [, verb, id] = request.url.split('/');
    try {
      if (verb === 'export') {
        await pipeline(exported, response);
      } else {
        response.end(await answer(store, verb, id));
      }
    } catch {
      response.destroy();
    }
  }).listen(process.argv[2], '127.0.0.1');
} else {
  const database = new DatabaseSync('orders.db');
  database.exec('PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS orders (id TEXT)');
  parentPort.on('message', id => parentPort.postMessage(id
    ? database.prepare('INSERT INTO orders VALUES (?)').run(id).lastInsertRowid
    : database.prepare('SELECT id FROM orders ORDER BY rowid').all().map(row => row.id)));
}
