# The settings of all three nodes. compose.yaml sets NODE_NAME, which is also the container's name in DNS.
node_name: ${NODE_NAME}
data_dir: /var/lib/quorate
memory_bytes: 1GiB   # or each node would count on the whole machine
http:
  listen: 0.0.0.0:9240
  allow_insecure: true   # published on 127.0.0.1 only
  allowed_hosts: quorate,node-1,node-2,node-3   # against DNS rebinding; localhost and IP addresses always pass
peer:
  listen: 0.0.0.0:9241
  advertise: ${NODE_NAME}:9241
  allow_insecure: true   # not published
cluster:
  join: node-1:9241,node-2:9241,node-3:9241
  expect: 3
