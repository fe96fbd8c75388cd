// Validates the KEDA resources of a JSON list against KEDA's models, and prints the kind of each.
import { readFileSync } from "node:fs";

const keda = `${process.env.NODE_PATH}/@kubernetes-models/keda`;
const resources = JSON.parse(readFileSync(process.argv[2], "utf8"));
for (const resource of resources.filter(({ apiVersion }) => apiVersion.startsWith("keda.sh/"))) {
  const models = await import(`${keda}/${resource.apiVersion}/${resource.kind}.js`);
  new models[resource.kind](resource).validate();
  console.log(resource.kind);
}
