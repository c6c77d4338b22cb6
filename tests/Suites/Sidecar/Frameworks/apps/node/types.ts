// A use of each declaration of the package, for the compiler.
import { createServer } from 'node:http';
import {
  afterCommit, compensated, middleware, onEnded, run, send, token, type Outcome, type TransactionError,
} from 'ccr-client';

const outcomes: Outcome[] = [];
const stopListening: () => void = onEnded((outcome, id) => outcomes.push(outcome) + id.length);
createServer((request, response) => middleware(request, response, () => response.end(token() ?? 'none')));

const length: number = await run(async own => own.length, { isolation: 'serializable', timeoutMs: 5_000 });
await afterCommit(stopListening, () => length).catch((error: TransactionError) => error.state);

const db = { query: async (sql: string) => [sql] };
const id: string = await send(db, 'shop/receipts', { length }, { key: '7', notBefore: new Date() });
const charged: number = await compensated(db.query, 'shop/refunds', id, async key => key.length);

// @ts-expect-error The sidecar has no such level.
await run(() => {}, { isolation: 'snapshot' });
