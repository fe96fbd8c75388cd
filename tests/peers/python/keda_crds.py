"""Prints KEDA's CRDs, rebuilt from the models that cloudcoil generates from them."""

import json
import sys

from cloudcoil.models.keda import v1alpha1


def structural(schema, definitions):
    """Converts a JSON Schema to the subset that a CRD allows: no references, and one type for each value."""
    if "$ref" in schema:
        return structural(definitions[schema["$ref"].split("/")[-1]], definitions)
    if "anyOf" in schema:
        types = [one for one in schema["anyOf"] if one.get("type") != "null"]
        return structural(types[0], definitions) if len(types) == 1 else {"x-kubernetes-int-or-string": True}
    result = {key: schema[key] for key in ("type", "enum", "required") if key in schema}
    for key in ("items", "additionalProperties"):
        if isinstance(schema.get(key), dict):
            result[key] = structural(schema[key], definitions)
    if "properties" in schema:
        result["properties"] = {name: structural(one, definitions) for name, one in schema["properties"].items()}
    return result


def crd(kind):
    model = getattr(v1alpha1, kind).model_json_schema()
    schema = {"type": "object", "properties": {"spec": structural(model["properties"]["spec"], model["$defs"])}}
    plural = f"{kind.lower()}s"
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.keda.sh"},
        "spec": {
            "group": "keda.sh",
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural},
            "versions": [{"name": "v1alpha1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}],
        },
    }


json.dump({"apiVersion": "v1", "kind": "List", "items": [crd("ScaledObject"), crd("TriggerAuthentication")]}, sys.stdout)
