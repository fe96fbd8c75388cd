#!/bin/sh
# Writes an order to the local cluster of `topology up`, and reads it back.
set -eu

id=smoke-$$
topology topic produce orders --env local --key "$id" <<END
{"id": "$id", "status": "PAID", "amount": 12.5, "created_at": "2026-01-01T00:00:00Z"}
END
topology topic tail orders --env local --from earliest --until-end | grep "$id"
