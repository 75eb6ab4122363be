# The settings of the service. /usr/share/doc/quorate/config.md describes all of them.
# `quorate config check FILE` checks this file, and `systemctl reload quorate` reads it again.

data_dir: /var/lib/quorate

# Other machines reach the server only at an address of this one. That needs tokens,
# passwords or certificates (/usr/share/doc/quorate/access.md):
# http:
#   listen: 0.0.0.0:9240
# access:
#   create_tokens: true   # in /var/lib/quorate/tokens

# Without a retention, a new cluster keeps all samples.
# buckets:
#   retention: 90d

# Backups and cold days (/usr/share/doc/quorate/backup.md). A change needs a restart.
# Every user can read this file, so the keys have their own, which only root and the service can read:
#   sudo install -m 640 -o root -g quorate bucket.yml /etc/quorate/
# For a directory, the URL is like file:///mnt/archive. It must belong to the user quorate, and may be
# anywhere but in /home, /root, /tmp, /var/tmp, /usr, /boot and /etc.
# archive:
#   url: s3://my-bucket/quorate
#   options_file: /etc/quorate/bucket.yml
