'use strict';
// The sidecar's control protocol.
const { connect } = require('node:net');
const { createInterface } = require('node:readline');

const VERSION = 1, KEPT_MAX = 64;
const UNKNOWN = { state: 'unknown', error: 'No answer from the sidecar. The transaction may have committed.' };
const kept = [];

const socketPath = () => process.env.CCR_SOCKET ?? 'ccr.sock';
const lost = () => ({
  state: 'failed',
  error: `No connection to the sidecar at '${socketPath()}' (CCR_SOCKET). The transaction did not commit.`,
});

/** A connection to the control socket. It serves one transaction or one watch at a time. */
class Control {
  #socket = connect(socketPath()).on('error', () => {}); // The next read sees the error.
  #lines = createInterface({ input: this.#socket })[Symbol.asyncIterator]();

  /** Sends a first line. Returns the connection, and the reply unless the sidecar cannot be reached. */
  static async begin(fields) {
    const line = JSON.stringify({ ...fields, version: VERSION, keep: true });
    for (;;) {
      const old = kept.pop(), control = old ?? new Control();
      control.#socket.ref();
      control.send(line);
      const reply = await control.read();

      // The sidecar may have closed a kept connection.
      if (reply || !old) return { control, reply };
    }
  }

  /** Returns false if the line has certainly not reached the sidecar. */
  send(line) {
    return new Promise(resolve => this.#socket.write(`${line}\n`, error => resolve(!error)));
  }

  /** Returns the next reply, or undefined if the connection is lost. */
  async read() {
    try {
      return JSON.parse((await this.#lines.next()).value);
    } catch {
      this.#socket.destroy();
      return undefined;
    }
  }

  close() {
    this.#socket.destroy();
  }

  release() {
    if (this.#socket.destroyed || kept.length >= KEPT_MAX) {
      this.#socket.destroy();
    } else {
      this.#socket.unref();
      kept.push(this);
    }
  }
}

/**
 * Runs a transaction, and returns its last reply. `attempt` gets each reply that opens an attempt, and returns whether
 * to commit. `ended` gets the state of each attempt, also 'failed' before a retry.
 */
async function transact(options, attempt, ended) {
  const { control, reply: first } = await Control.begin(options);
  let reply = first ?? lost();
  while (reply.state === 'open') {
    const commits = await attempt(reply);
    const mayCommit = await control.send(commits ? 'commit' : 'rollback') && commits;
    reply = await control.read() ?? { ...mayCommit ? UNKNOWN : lost(), id: reply.id };
    await ended(reply.state === 'open' ? 'failed' : reply.state);
  }
  control.release();
  return reply;
}

/** Asks for the outcome of a request. Returns `outcome`, a promise of its state, or the `error` of a refusal. */
async function watch(token) {
  const { control, reply = lost() } = await Control.begin({ watch: token });
  if (reply.state !== 'watching') {
    control.release();
    return { error: reply.error };
  }
  return { outcome: control.read().then(last => (last ?? UNKNOWN).state).finally(() => control.release()) };
}

/** Lets the sidecar store a compensation. The request has a connection of its own, because it is never repeated. */
async function compensate(fields, body) {
  const control = new Control();
  control.send(`${JSON.stringify({ ...fields, version: VERSION, bytes: Buffer.byteLength(body) })}\n${body}`);
  const reply = await control.read() ?? lost();
  control.close();
  if (reply.state !== 'stored') throw new Error(reply.error);
}

module.exports = { compensate, transact, watch };
