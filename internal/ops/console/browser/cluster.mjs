// A cluster of three real nodes, one of which can be frozen.
import { createServer } from 'node:net';
import { start } from './server.mjs';

/** freePort returns a port that nothing uses, since nodes must know each other's before they start. */
function freePort() {
  return new Promise((found, failed) => {
    const server = createServer().once('error', failed);
    server.listen(0, '127.0.0.1', () => {
      const { port } = server.address();
      server.close(() => found(port));
    });
  });
}

export async function startCluster(settings = '', buckets = '') {
  const peers = (await Promise.all([1, 2, 3].map(freePort))).map(port => `127.0.0.1:${port}`);
  return Promise.all(peers.map((peer, i) => start(`
node_name: node-${i + 1}
cluster: {join: "${peers.join(',')}", expect: 3}
buckets: {replicas: 3${buckets}}
${settings}`, { peer })));
}
