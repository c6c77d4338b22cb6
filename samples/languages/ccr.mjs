// Transactions for Node.js, through ccr-sidecar. Copy this file into your program.
import { connect } from 'node:net';
import { createInterface } from 'node:readline';

const FAILED = { state: 'failed', error: 'No connection to the sidecar. The transaction did not commit.' };
const UNKNOWN = { state: 'unknown', error: 'No answer from the sidecar. The transaction may have committed.' };

/**
 * Runs work(token) in a transaction, and returns its result after the commit. The work runs again after a conflict.
 * The options are timeoutMs, isolation and retries. An error has the `state` 'failed', or 'unknown' if the transaction
 * may have committed. Its `cause` is what the work threw.
 */
export async function run(work, options = {}) {
  const socket = connect(process.env.CCR_SOCKET ?? 'ccr.sock').on('error', () => {}); // The loop sees the error.
  const send = line => new Promise(resolve => socket.write(`${line}\n`, error => resolve(!error)));
  let outcome = FAILED, result, cause;
  try {
    send(JSON.stringify({ version: 1, ...options }));
    for await (const line of createInterface({ input: socket })) {
      const { token, ...message } = JSON.parse(line);
      if (message.state !== 'open') {
        outcome = message;
        break;
      }
      [outcome, cause] = [FAILED, undefined];
      try {
        result = await work(token);
        if (await send('commit')) outcome = { ...UNKNOWN, id: message.id };
      } catch (error) {
        cause = error;
        await send('rollback');
      }
    }
  } catch (error) {
    cause ??= error;
  } finally {
    socket.destroy();
  }
  const { state, error, code, id } = outcome;
  if (state === 'committed') return result;
  throw Object.assign(new Error(error, { cause }), { state, code, id });
}
