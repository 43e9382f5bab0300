# Settings of a Partstore node. "partd serve --help" lists all of them, and this checks them:
#
#   partd config check --config /etc/partstore/partstore.yaml
#
# As it is, the node founds a cluster of its own at its first start, and writes its keys to
# secrets.json in data_dir. To add it to a cluster, run "partd join" before that start.

# Mount the node's drive here, and give it to the user partstore.
data_dir: /var/lib/partstore/data

# One directory for each further drive.
#store_dirs: [/var/lib/partstore/drive2]

# Chunks are spread over zones, and over the racks of a zone.
#zone: eu1/r12

# The domain by which clients reach the cluster, and its certificate.
#base_domains: [store.example.com]
#client_tls_cert: /etc/partstore/tls.crt
#client_tls_key: /etc/partstore/tls.key

# A backup of the registry every day. Mount another machine's drive here.
#backup_dir: /var/lib/partstore/backups

# Without a token, every account of this machine can read the status, and only root and the
# user partstore can make changes (see admin_local_access). Other machines, such as that of
# Prometheus, need a token and an address to reach.
#admin_token_file: /etc/partstore/admin_token
#admin_listen: 0.0.0.0:7073

#access_log: errors
#access_log_path: /var/log/partstore/access.log
