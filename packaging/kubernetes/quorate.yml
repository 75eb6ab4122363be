# The settings of all nodes. A pod's arguments add its name, address and zone.
data_dir: /var/lib/quorate
http:
  listen: ":9240"
  allow_insecure: false
peer:
  cert_file: /etc/quorate-peer-tls/tls.crt
  key_file: /etc/quorate-peer-tls/tls.key
  ca_file: /etc/quorate-peer-tls/ca.crt
cluster:
  # The first name stands for all pods that have an address. The others keep added pods from
  # founding a second cluster while the first pods have none.
  join:
  - quorate-peers:9241
  - quorate-0.quorate-peers:9241
  - quorate-1.quorate-peers:9241
  - quorate-2.quorate-peers:9241
  expect: 3
buckets:
  replicas: 3
ruler:
  directory: /etc/quorate-rules
access:
  required: true
  tokens_file: /etc/quorate-tokens/tokens.yml
# Backups and cold days (docs/backup.md). This file becomes a ConfigMap, so never put keys here:
# archive.yaml mounts them from a Secret.
# archive:
#   url: s3://my-bucket/quorate
#   options_file: /etc/quorate-archive/bucket.yml
