# Creates or updates the connectors that the arguments name, and waits until their tasks run.
set -eu
cd "$(dirname "$0")"
# The workers refuse requests while they start or rebalance, and a configuration while its database is down.
request() {
  curl --silent --show-error --fail-with-body --max-time 120 --retry 60 --retry-delay 2 --retry-all-errors \
    --header 'Content-Type: application/json' --output "$response" "$@" || { cat "$response" >&2; exit 1; }
}
is_ready() {
  request "$CONNECT/connectors/$1/status"
  ! grep -Eq '"state":"(FAILED|UNASSIGNED|RESTARTING)"' "$response" && grep -Eq '"id":|"state":"(PAUSED|STOPPED)"' "$response"
}
response=$(mktemp)
for name; do
  request --request PUT --data-binary "@./$name.json" "$CONNECT/connectors/$name/config"
done
# A task is reported as running before it can fail.
sleep 3
for name; do
  attempts=0
  until is_ready "$name"; do
    attempts=$((attempts + 1))
    [ "$attempts" -lt 60 ] || { echo "connector $name is not running; the log of the workers has the cause" >&2; exit 1; }
    sleep 1
  done
done
