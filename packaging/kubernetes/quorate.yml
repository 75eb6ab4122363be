# The settings of all nodes. A pod's arguments add its name, address and zone.
data_dir: /var/lib/quorate
http:
  listen: ":9240"
  allow_insecure: true   # without tokens, every pod may read and write
peer:
  allow_insecure: true   # the network policy admits only the cluster's own pods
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
# Backups and cold days (docs/backup.md). This file becomes a ConfigMap, so never put keys here:
# archive.yaml mounts them from a Secret.
# archive:
#   url: s3://my-bucket/quorate
#   options_file: /etc/quorate-archive/bucket.yml
