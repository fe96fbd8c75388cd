"""Runs confluent-kafka's serializers and registry client against a registry and a cluster. Every test case prints a line.

The argument selects the cases: `all` for those that run on any cluster, or `held` for broker-side schema validation,
which only the embedded cluster has.
"""

import sys

import avro_cases
import contract_cases
import json_cases
import protobuf_cases
import settings_cases

if sys.argv[1] == "held":
    contract_cases.run()
else:
    for cases in (avro_cases, protobuf_cases, json_cases, settings_cases):
        cases.run()
