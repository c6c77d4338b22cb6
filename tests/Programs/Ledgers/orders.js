// Keeps orders in a file and counts them in memory, so that the two must stay in step. HAProxy is in front.
const { spawn } = require("node:child_process");
const fs = require("node:fs");
const http = require("node:http");

let count = 0;
http.createServer((request, response) => {
  if (request.method === "POST") {
    fs.appendFileSync("orders", `${request.url.split("/")[2]} ${++count}\n`);
    response.end(`${count}`);
  } else {
    response.end(fs.readFileSync("orders"));
  }
}).listen(8000, "127.0.0.1", () => {
  spawn("/usr/sbin/haproxy", ["-f", `${__dirname}/haproxy.cfg`], { stdio: "inherit" });
});
