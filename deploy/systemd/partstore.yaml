# Settings of a Partstore node. "partd serve --help" lists all of them. To change one, or to
# check this file after you edit it, run as root:
#
#   partd config set KEY VALUE
#   partd config check
#
# For the settings of the whole cluster, such as base_domains, use "partctl config" instead.
#
# With these defaults, the first start bootstraps a new cluster and writes its keys to
# secrets.json in data_dir. To join an existing cluster, run "partd join" instead of that start:
# see docs/guides/deploy-a-cluster.md in /usr/share/doc/partstore or in the tarball.

# Mount the node's drive here, and make the user partstore its owner.
data_dir: /var/lib/partstore/data

# One directory for each additional drive.
#store_dirs: [/var/lib/partstore/drive2]

# Chunks are spread over zones, and over the racks of a zone.
#zone: eu1/r12

# Listen addresses of the S3 API and the QingStor API.
#s3_listen: 0.0.0.0:9000
#qingstor_listen: 0.0.0.0:7070

# The TLS certificate for clients.
#client_tls_cert: /etc/partstore/tls.crt
#client_tls_key: /etc/partstore/tls.key

# The console is at http://127.0.0.1:9001. Before you open it to other machines, set the
# certificate above or use a proxy: see docs/guides/console.md.
#console_listen: 0.0.0.0:9001

# The addresses that browsers use, if a proxy changes them.
#console_url: https://console.example.com
#s3_url: https://store.example.com

# The registry (the metadata) is backed up every day, by default to backups in data_dir.
# Prefer a drive of another machine. "off" disables these backups.
#backup_dir: /var/lib/partstore/backups

# Without a token, every account of this machine can read the status, and only root and the
# user partstore can make changes (see admin_local_access). For access from other machines,
# such as a Prometheus server, set both a token and a listen address.
#admin_token_file: /etc/partstore/admin_token
#admin_listen: 0.0.0.0:7073

#access_log: errors
#access_log_path: /var/log/partstore/access.log
