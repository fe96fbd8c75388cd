// An OpenID provider (oidc-provider), and an HTTPS gateway to a schema registry that requires its tokens and a client certificate.
// Arguments: the folder of the certificates, the provider's port, the gateway's port, the registry's port.
import { generateKeyPairSync, verify } from "node:crypto";
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { createRequire } from "node:module";

const [folder, providerPort, gatewayPort, registryPort] = process.argv.slice(2);
const { default: Provider } = await import(createRequire(`${process.env.TOPOLOGY_TEST_NODE}/`).resolve("oidc-provider"));
const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });

const provider = new Provider(`http://127.0.0.1:${providerPort}`, {
  jwks: { keys: [privateKey.export({ format: "jwk" })] },
  clients: ["deployer", "counter"].map((client_id) => ({
    client_id,
    client_secret: process.env.SECRET,
    grant_types: ["client_credentials"],
    redirect_uris: [],
    response_types: [],
  })),
  ttl: { ClientCredentials: (_context, _token, client) => (client.clientId === "counter" ? 8 : 25) },
  features: {
    devInteractions: { enabled: false },
    clientCredentials: { enabled: true },
    resourceIndicators: {
      // The audience of a token is the scope that was requested.
      defaultResource: (context) => `urn:${context.oidc.params.scope}`,
      getResourceServerInfo: (_context, urn) => ({ scope: urn.slice(4), audience: urn.slice(4), accessTokenFormat: "jwt" }),
    },
  },
});

let hangs = false;
let issued = 0;
provider.on("grant.success", (context) => (issued += Number(context.oidc.client.clientId === "counter")));
const serve = provider.callback();
const controls = { "/hang": () => (hangs = true), "/resume": () => (hangs = false), "/issued": () => issued };
http
  .createServer((request, response) => {
    if (request.url in controls) response.end(String(controls[request.url]()));
    else if (!hangs) serve(request, response);
  })
  .listen(providerPort, "127.0.0.1");

function accepts(headers) {
  const [header, payload, signature] = (headers.authorization ?? "").replace("Bearer ", "").split(".");
  if (!signature || !verify("sha256", Buffer.from(`${header}.${payload}`), publicKey, Buffer.from(signature, "base64url"))) return false;
  const claims = JSON.parse(Buffer.from(payload, "base64url"));
  return claims.aud === "registry" && claims.exp * 1000 > Date.now() && headers["target-sr-cluster"] === "lsrc-1";
}

const [cert, key, ca] = ["server.pem", "server.pem", "ca.pem"].map((name) => readFileSync(`${folder}/${name}`));
https
  .createServer({ cert, key, ca, requestCert: true }, (request, response) => {
    if (!accepts(request.headers)) return response.writeHead(401).end(`{"message":"${request.headers.authorization}: the token is not accepted"}`);
    const { method, url: path, headers } = request;
    const forwarded = http.request({ host: "127.0.0.1", port: registryPort, method, path, headers }, (upstream) =>
      upstream.pipe(response.writeHead(upstream.statusCode, upstream.headers)),
    );
    request.pipe(forwarded.on("error", () => response.writeHead(503).end()));
  })
  .listen(gatewayPort, "127.0.0.1");
