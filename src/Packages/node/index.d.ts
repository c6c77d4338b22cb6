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
