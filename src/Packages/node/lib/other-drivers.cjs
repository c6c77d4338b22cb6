'use strict';
// Refuses the drivers for PostgreSQL that cannot join, because their work would commit by itself.
const { subscribe } = require('node:diagnostics_channel');

const PACKAGES = [
  'postgres', 'pg-native', 'libpq', 'postgrejs', 'postgresql-client', 'ts-postgres', '@neondatabase/serverless',
];

/** A connection begins with its length, and then with version 3 of the protocol or a request for encryption. */
const PROTOCOL = 3, TLS_REQUEST = 80877103;

const socketsOfPg = new WeakSet();

const errorFor = driver => new Error(
  `Ccr cannot join ${driver}, so its work would commit outside the transaction. Use the package pg.`);

/** Throws if a file, with slashes in its path, belongs to such a driver. */
function refuseOtherDriver(file) {
  const name = PACKAGES.find(one => file.includes(`/node_modules/${one}/`));
  if (name) throw errorFor(`the driver ${name}`);
  if (/\/@prisma\/client\/runtime\/(library|binary)\.m?js$/.test(file)) throw errorFor("Prisma's own driver");
}

function isStartOfPostgreSql(bytes) {
  return Buffer.isBuffer(bytes) && bytes.length >= 8 && bytes.readUInt32BE(0) === bytes.length
    && (bytes.readUInt32BE(4) === TLS_REQUEST || (bytes.readUInt16BE(4) === PROTOCOL && bytes.includes('user\0', 8)));
}

/** The loader does not show a driver in a bundle, an unknown one, or an ES module that was loaded first. */
function refuseOtherConnections() {
  subscribe('net.client.socket', ({ socket }) => {
    // Socket.connect would put `write` back.
    if (Object.hasOwn(socket, '_write')) return;
    socket._write = (bytes, encoding, done) => {
      delete socket._write;
      if (socketsOfPg.has(socket) || !isStartOfPostgreSql(bytes)) return socket._write(bytes, encoding, done);
      const error = errorFor('this connection to PostgreSQL, whose driver is not pg or is a part of a bundle');
      console.error(error.message); // A driver may report only that its connection was closed.
      done(error);
    };
  });
}

const allowSocket = socket => socketsOfPg.add(socket);

module.exports = { allowSocket, refuseOtherConnections, refuseOtherDriver };
