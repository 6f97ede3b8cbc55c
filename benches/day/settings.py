"""The settings that tidings and Consul share."""

SERVER_PORT = 8080
WEB_HOSTS = 5

# Each way of finding servers sends these calls a second. `db` has a single instance.
CALLS_PER_SECOND = {"web": 100, "db": 20}
CALL_TIMEOUT_S = 1
DNS_TIMEOUT_S = 1

CHECK_URL = f"http://127.0.0.1:{SERVER_PORT}/health"
CHECK_INTERVAL_S = 2
CHECK_TIMEOUT_S = 1

# While this file is in their common working directory, the servers fail their checks, and still answer calls.
DATABASE_AWAY = "database-away"

# Callers end by themselves after this time, whatever happens to the day.
CALLER_LIFETIME_S = 900
