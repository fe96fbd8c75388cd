// Validates the KEDA resources of a JSON list against KEDA's models, and prints the kind of each.
const resources = JSON.parse(require("node:fs").readFileSync(process.argv[2], "utf8"));
for (const resource of resources.filter(({ apiVersion }) => apiVersion.startsWith("keda.sh/"))) {
  const models = require(`@kubernetes-models/keda/${resource.apiVersion}/${resource.kind}`);
  new models[resource.kind](resource).validate();
  console.log(resource.kind);
}
