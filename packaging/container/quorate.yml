# The settings in the container. Only published ports can be reached from outside.
data_dir: /var/lib/quorate
http:
  listen: 0.0.0.0:9240
# The first start creates tokens in /var/lib/quorate/tokens, and every request needs one (docs/install.md#container).
access:
  create_tokens: true

# Backups and cold days (docs/backup.md). Mount the file with the keys; never build it into the image.
# archive:
#   url: s3://my-bucket/quorate
#   options_file: /etc/quorate/bucket.yml
