#!/usr/bin/env bash
# usage: smoke-wheel.sh WHEEL
# Installs the wheel with uv into a temporary directory, and runs a Python consumer with no Rust on the PATH.
set -euo pipefail

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
UV_TOOL_DIR=$work/tools UV_TOOL_BIN_DIR=$work/bin uv tool install --python '>=3.11' "$1"
export PATH=$work/bin:/usr/bin:/bin:/usr/sbin:/sbin TOPOLOGY_PYTHON=$work/tools/topology-cli/bin/python

mkdir "$work/my project"
cd "$work/my project"
cat >topology.yaml <<'END'
topology: smoke
version: 1
environments: { local: { cluster: { provider: embedded } } }
topics: { notes: { key: string, value: string } }
consumers: { reader: { language: python, topics: [notes] } }
END
topology lint
trap 'topology down; rm -rf "$work"' EXIT
topology up --detach --wait --any-port
topology plan
topology apply --yes
topology topic produce notes --key first hello
for _ in $(seq 60); do
    if topology logs reader | grep hello; then exit 0; fi
    sleep 1
done
echo 'the consumer has not logged the record' >&2
exit 1
