// outcome.mjs OPTIONS RUNS: each attempt prints its token, and reads "return" or "throw". Each run prints its outcome,
// and then waits for a line.
import { createInterface } from 'node:readline';
import { run } from 'ccr-client';

const input = createInterface({ input: process.stdin });
const orders = input[Symbol.asyncIterator]();
const thrown = new Error('The work has thrown.');

async function work(token) {
  console.log(token);
  if ((await orders.next()).value === 'throw') throw thrown;
  return 'result';
}

for (let left = Number(process.argv[3]); left > 0; left--) {
  try {
    console.log('committed', await run(work, JSON.parse(process.argv[2])));
  } catch (error) {
    console.log(error.state, error.code ?? '-', error.cause === thrown ? 'thrown' : '-');
  }
  await orders.next();
}
input.close();
