set -eu
cd "$(dirname "$0")"
REGISTRY=${REGISTRY%/}
# Credentials reach curl as a configuration on a file descriptor, so they are in no process list.
option() {
  [ -z "$2" ] || printf '%s = "%s"\n' "$1" "$(printf '%s' "$2" | sed 's/[\\"]/\\&/g')"
}
encoded() {
  printf '%s' "$1" | sed 's/%/%25/g; s/+/%2B/g; s/:/%3A/g; s/&/%26/g; s/ /%20/g'
}
send() {
  options=$1
  shift
  curl --silent --show-error --max-time 30 --retry 60 --retry-connrefused --retry-delay 2 --config /dev/fd/3 "$@" 3<<END
$(option cacert "$trusted")
$options
END
}
trusted=
ca=${REGISTRY_SSL_CA_FILE:-${TOPOLOGY_SSL_CA_FILE:-}}
if [ -n "$ca" ]; then
  trusted=$(mktemp)
  trap 'rm "$trusted"' EXIT
  { cat "$ca"; echo; cat "${CURL_CA_BUNDLE:-/etc/ssl/certs/ca-certificates.crt}" || true; } >"$trusted"
fi
token=${REGISTRY_OAUTH_TOKEN:-}
if [ -n "${REGISTRY_OAUTH_TOKEN_FILE:-}" ]; then token=$(tr -d '[:space:]' <"$REGISTRY_OAUTH_TOKEN_FILE"); fi
if [ -n "${REGISTRY_OAUTH_TOKEN_ENDPOINT:-}" ]; then
  grant=$(
    option user "$(encoded "$REGISTRY_OAUTH_CLIENT_ID"):$(encoded "$REGISTRY_OAUTH_CLIENT_SECRET")"
    option data grant_type=client_credentials
    option data-urlencode "${REGISTRY_OAUTH_SCOPE:+scope=$REGISTRY_OAUTH_SCOPE}"
    option data-urlencode "${REGISTRY_OAUTH_AUDIENCE:+audience=$REGISTRY_OAUTH_AUDIENCE}"
  )
  token=$(send "$grant" --fail "$REGISTRY_OAUTH_TOKEN_ENDPOINT" | tr -d '\\[:space:]' | sed -n 's/.*"access_token":"\([^"]*\)".*/\1/p')
  [ -n "$token" ] || { echo "the token endpoint returned no access token" >&2; exit 1; }
fi
login=$(
  option user "${REGISTRY_USERNAME:+$REGISTRY_USERNAME:$REGISTRY_PASSWORD}"
  option header "${token:+Authorization: Bearer $token}"
  option cert "${REGISTRY_SSL_CERT_FILE:-}"
  option key "${REGISTRY_SSL_KEY_FILE:-}"
  option pass "${REGISTRY_SSL_KEY_PASSWORD:-}"
  printf '%s\n' "${REGISTRY_HEADERS:-}" | tr , '\n' | sed 's/=/: /' | while read -r header; do option header "$header"; done
)
request() {
  send "$login" "$@"
}
ask() {
  request --fail-with-body -X "$1" -H 'Content-Type: application/json' --data "@$3" "$REGISTRY$2"
  echo
}
