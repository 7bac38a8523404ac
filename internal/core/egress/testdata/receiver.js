// A receiver built on OpenSSL and nghttp2. Go's TLS server cannot renegotiate.
// It prints its port and exits when standard input ends.
const http2 = require('node:http2');

const server = http2.createSecureServer({
  key: process.env.PEM,
  cert: process.env.PEM,
  maxVersion: 'TLSv1.2',
  allowHTTP1: true,
  settings: { headerTableSize: 0, initialWindowSize: 10000 },
}, (req, res) => {
  const renegotiations = Number(req.url.slice(1));
  if (renegotiations > 0 && req.stream) {
    req.stream.close(http2.constants.NGHTTP2_HTTP_1_1_REQUIRED);
    return;
  }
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
server.listen(0, '127.0.0.1', () => console.log(server.address().port));
process.stdin.resume().on('end', () => process.exit());
