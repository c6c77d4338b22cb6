// loading.mjs ID CASE: loads the package and a driver in one way, and writes the row in a transaction that fails.
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url), [id, name] = process.argv.slice(2);
const settings = { host: '127.0.0.1', user: 'ccr', database: 'orders', allowExitOnIdle: true };
const INSERT = `INSERT INTO ledger VALUES ('${id}')`;
const insertWith = ({ Pool }) => () => new Pool(settings).query(INSERT);

function copy(from, to) {
  cpSync(`node_modules/${from}`, to, { recursive: true });
  return to;
}

/** Each returns the work. */
const cases = {
  'required-first'() {
    const work = insertWith(require('pg'));
    require('ccr-client');
    return work;
  },
  async imported() {
    await import('ccr-client');
    return insertWith(await import('pg'));
  },
  'second-pg'() {
    require('ccr-client');
    require('pg');
    return insertWith(require(copy('pg', `./${id}/node_modules/pg`)));
  },
  'second-package'() {
    require(`${copy('ccr-client', `./${id}/node_modules/ccr-client`)}/index.cjs`);
    return insertWith(require('pg'));
  },
  'bundled-pg': () => insertWith(require(copy('pg', `./${id}/bundle`))),
  'changed-pg'() {
    require('ccr-client');
    const folder = copy('pg-pool', `./${id}/node_modules/pg-pool`), file = `${folder}/index.js`;
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('newClient', 'openClient'));
    require(folder);
  },
  async 'postgres-later'() {
    await import('ccr-client');
    await import('postgres');
  },
  async 'postgres-first'() {
    const sql = (await import('postgres')).default(settings);
    return () => sql.unsafe(INSERT);
  },
};

const work = await cases[name]();
const { run } = await import('ccr-client');
const failure = await run(async () => {
  await work();
  throw new Error('The work has written its row.');
}).catch(error => error);
console.error(failure.cause.message);
process.exit(1);
