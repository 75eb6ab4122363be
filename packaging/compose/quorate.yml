# The settings of all three nodes. compose.yaml sets NODE_NAME, which is also the container's name in DNS.
node_name: ${NODE_NAME}
data_dir: /var/lib/quorate
memory_bytes: 1GiB   # or each node would count on the whole machine
http:
  listen: 0.0.0.0:9240
access:
  tokens_file: /secrets/tokens/tokens.yml
peer:
  listen: 0.0.0.0:9241
  advertise: ${NODE_NAME}:9241
  cert_file: /secrets/peer-tls/tls.crt
  key_file: /secrets/peer-tls/tls.key
  ca_file: /secrets/peer-tls/ca.crt
cluster:
  join: node-1:9241,node-2:9241,node-3:9241
  expect: 3
