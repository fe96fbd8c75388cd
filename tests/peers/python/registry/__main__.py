"""confluent-kafka's serialisers and its registry client against a registry and a cluster: every test case prints a line.

The argument says which cases: `all` that hold everywhere, or `held`, which the embedded cluster alone can show.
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
