// Transactions for Node.js, through ccr-sidecar. Copy this file into your program.
import { connect } from 'node:net';
import { createInterface } from 'node:readline';

const FAILED = { state: 'failed', error: 'No connection to the sidecar. The transaction did not commit.' };
const UNKNOWN = { state: 'unknown', error: 'No answer from the sidecar. The transaction may have committed.' };
const kept = [];

function open() {
  const socket = connect(process.env.CCR_SOCKET ?? 'ccr.sock').on('error', () => {}); // The next read sees the error.
  const lines = createInterface({ input: socket })[Symbol.asyncIterator]();
  return {
    socket,
    send: line => new Promise(resolve => socket.write(`${line}\n`, error => resolve(!error))),
    read: async () => JSON.parse((await lines.next()).value),
  };
}

/** Returns a connection and its first reply. The sidecar may have closed a kept one. */
async function begin(line) {
  const old = kept.pop(), sidecar = old ?? open();
  try {
    sidecar.socket.ref();
    sidecar.send(line);
    return [sidecar, await sidecar.read()];
  } catch (error) {
    sidecar.socket.destroy();
    if (old) return begin(line);
    throw error;
  }
}

/**
 * Runs work(token) in a transaction, and returns its result after the commit. The work runs again after a conflict.
 * The options are timeoutMs, isolation, retries and traceparent. An error has the `state` 'failed', or 'unknown' if the
 * transaction may have committed. Its `cause` is what the work threw.
 */
export async function run(work, options = {}) {
  let outcome = FAILED, sidecar, message, result, cause;
  try {
    [sidecar, message] = await begin(JSON.stringify({ version: 1, keep: true, ...options }));
    for (; message.state === 'open'; message = await sidecar.read()) {
      [outcome, cause] = [FAILED, undefined];
      try {
        result = await work(message.token);
        if (await sidecar.send('commit')) outcome = { ...UNKNOWN, id: message.id };
      } catch (error) {
        cause = error;
        await sidecar.send('rollback');
      }
    }
    outcome = message;
    sidecar.socket.unref();
    kept.push(sidecar);
  } catch (error) {
    cause ??= error;
    sidecar?.socket.destroy();
  }
  const { state, error, code, id } = outcome;
  if (state === 'committed') return result;
  throw Object.assign(new Error(error, { cause }), { state, code, id });
}
