// A receiver built on OpenSSL and nghttp2. Go's TLS server cannot renegotiate.
// It prints its port and exits when standard input ends.
// With the argument "h2" it speaks only HTTP/2. With "h2-403" it also completes a
// handshake that selects no protocol and then responds with 403, as Node 18 does.
const mode = process.argv[2];
const http2 = require('node:http2');

const server = http2.createSecureServer({
  key: process.env.PEM,
  cert: process.env.PEM,
  maxVersion: 'TLSv1.2',
  allowHTTP1: !mode,
  settings: { headerTableSize: 0, initialWindowSize: 10000 },
}, (req, res) => {
  const renegotiations = Number(req.url.slice(1));
  let size = 0;
  const respond = (left) => {
    if (left > 0) {
      req.socket.renegotiate({ requestCert: true, rejectUnauthorized: false }, () => setImmediate(respond, left - 1));
    } else {
      res.end(`${req.httpVersion} ${size} ${req.socket.getPeerCertificate().subject?.CN ?? 'anonymous'}`);
    }
  };
  req.on('data', (chunk) => { size += chunk.length; });
  req.on('end', () => respond(renegotiations));
});
if (mode === 'h2-403') {
  // Without this list, OpenSSL ignores the client's offer instead of sending an alert.
  const h2 = server.ALPNProtocols;
  const [handshake] = server.listeners('connection');
  server.removeAllListeners('connection');
  server.on('connection', (socket) => socket.once('readable', () => {
    const hello = socket.read();
    if (!hello) return;
    socket.unshift(hello);
    server.ALPNProtocols = hello.includes('\x02h2\x08http/1.1') ? h2 : undefined;
    handshake.call(server, socket);
  }));
}
server.listen(0, '127.0.0.1', () => console.log(server.address().port));
process.stdin.resume().on('end', () => process.exit());
