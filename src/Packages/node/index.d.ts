import type { IncomingMessage, ServerResponse } from 'node:http';

/** After 'unknown', the transaction may have committed. */
export type Outcome = 'committed' | 'failed' | 'unknown';

export interface RunOptions {
  /** The limit of each attempt. The default is 60,000. */
  timeoutMs?: number;
  isolation?: 'read committed' | 'repeatable read' | 'serializable';
  /** How often the work may run again. */
  retries?: number;
  /** The caller's span, in the form of the header traceparent. */
  traceparent?: string;
}

/** The error of `run`. Its `cause` is what the work threw. */
export interface TransactionError extends Error {
  state: 'failed' | 'unknown';
  /** The SQLSTATE, if a database's error is the reason. */
  code?: string;
  /** The transaction's ID. */
  id?: string;
}

/**
 * Runs the work in a transaction, and returns its result after the commit. The work runs again after a conflict.
 * Inside a transaction, it is a part of that one.
 */
export function run<T>(work: (token: string) => T, options?: RunOptions): Promise<Awaited<T>>;

/** Runs each request with a token in its caller's transaction. It must be the first middleware. */
export function middleware(request: IncomingMessage, response: ServerResponse, next: (error?: unknown) => void): void;

/** Runs a hook after the real commit or rollback. Outside a transaction, the first one runs at once. */
export function afterCommit(hook: () => unknown, afterRollback?: () => unknown): Promise<void>;

/**
 * Calls the listener after each transaction in which this process has worked, before that transaction's hooks.
 * Returns a function that removes the listener.
 */
export function onEnded(listener: (outcome: Outcome, id: string) => unknown): () => void;

/** The token of the current transaction, or undefined for ordinary work. */
export function token(): string | undefined;

/**
 * Runs SQL in the database of Sidecar:Messages, and returns its rows. It is a client or a pool of `pg`, Sequelize,
 * TypeORM's manager, or a function such as `sql => trx.raw(sql)`.
 */
export type Database = { query(sql: string): PromiseLike<unknown> } | ((sql: string) => PromiseLike<unknown>);

export interface SendOptions {
  /** Messages with the same key arrive in commit order. The key is locked until the commit. */
  key?: string;
  /** The earliest time of delivery. */
  notBefore?: Date;
}

/** Sends a message to 'NAME/PATH' if the transaction commits, and returns its ID. Any body but a string is JSON. */
export function send(db: Database, destination: string, body: unknown, options?: SendOptions): Promise<string>;

/**
 * Makes a call that a rollback cannot undo. The message is delivered unless the call returns and its work commits.
 * The call gets a new key for the provider, which the message has in the header ccr-message.
 */
export function compensated<T>(
  db: Database, destination: string, body: unknown, call: (key: string) => T): Promise<Awaited<T>>;
