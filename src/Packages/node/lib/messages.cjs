'use strict';
// Messages and compensated calls. Values are written into the SQL in hexadecimal, so it suits every library.
const { compensate } = require('./control.cjs');
const { token } = require('./scope.cjs');

const textOf = body => typeof body === 'string' ? body : JSON.stringify(body);
const literal = text => text === undefined || text === null ? 'NULL'
  : `convert_from(decode('${Buffer.from(String(text)).toString('hex')}', 'hex'), 'UTF8')`;

/** Returns the only value of a result, in the shape of any library. */
async function select(db, call) {
  const sql = `SELECT ccr.${call}`;
  let result = await (typeof db.query === 'function' ? db.query(sql) : db(sql));
  while (result !== null && typeof result === 'object') result = result.rows ?? Object.values(result)[0];
  if (typeof result !== 'string') throw new TypeError('The function that runs the SQL must return its rows.');
  return result;
}

async function send(db, destination, body, { key, notBefore } = {}) {
  const values = [destination, textOf(body), key].map(literal).join(', ');
  return await select(db, `send(${values}, CAST(${literal(notBefore?.toISOString())} AS timestamptz))`);
}

async function compensated(db, destination, body, call) {
  const [own, text] = [token(), textOf(body)];
  if (!own) throw new Error('A compensated call needs a transaction. Make it in run, or in a request with a token.');
  if (text === undefined) throw new TypeError('A message needs a body.');
  const key = await select(db, 'begin_call()');
  await compensate({ compensate: own, key, destination }, text);
  const result = await call(key);
  await select(db, `end_call(${literal(key)})`);
  return result;
}

module.exports = { send, compensated };
