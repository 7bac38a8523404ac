# List all settings: surehook serve --print-settings
# Apply changes:     systemctl restart surehook
#
# Every user can read this file. Put secrets in /etc/surehook/surehook.env, such as
# SUREHOOK_DATABASE=postgres://... to use PostgreSQL instead of SQLite.
# The server then starts only after "surehook migrate-store" has copied the SQLite store.

# The SQLite file and the master key. Another directory needs ReadWritePaths= in the unit.
data: /var/lib/surehook

# Address of the API, console and metrics.
#listen: 127.0.0.1:8080

# Serve HTTPS. The surehook user must be able to read both files.
#tls-cert: /etc/surehook/tls.crt
#tls-key: /etc/surehook/tls.key

# The URL that browsers use, and the proxies in front of the server.
#public-url: https://hooks.example.com
#trusted-proxies: [127.0.0.1/32]

# Publish the documentation of event types at /catalog/, without a login.
#public-catalog: true
#source-addresses: [192.0.2.0/28]

# Require an API key for /metrics.
#metrics-auth: key

# How long events and their attempts are kept. The store remembers the last value.
#retain: 720h
