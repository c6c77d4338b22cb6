// Appends orders to a file that it keeps open. Like a logger, it checks that the file has not been replaced.
const assert = require("node:assert");
const fs = require("node:fs");
const http = require("node:http");

const file = fs.openSync("orders", "a");
const identityOf = ({ dev, ino, birthtimeMs }) => [dev, ino, birthtimeMs];
const identity = identityOf(fs.fstatSync(file));
let count = fs.readFileSync("orders", "ascii").split("\n").length - 1;
http.createServer((request, response) => {
  assert.deepStrictEqual(identityOf(fs.statSync("orders")), identity);
  if (request.method === "POST") {
    fs.writeSync(file, `${request.url.slice(1)}\n`);
    response.end(`${++count}`);
  } else {
    response.end(fs.readFileSync("orders"));
  }
}).listen(8000, "127.0.0.1");
