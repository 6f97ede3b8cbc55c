scope: tidings
name: p1
restapi: {listen: "127.0.0.1:8008", connect_address: "127.0.0.1:8008"}
consul: {host: "127.0.0.1:8500"}
retry_timeout: 3
ttl: 20
loop_wait: 1
postgresql:
  data_dir: postgres
  listen: "127.0.0.1:5432"
  connect_address: "127.0.0.1:5432"
  authentication: {superuser: {username: s, password: s}, replication: {username: r, password: r}}
