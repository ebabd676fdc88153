// An OAuth provider on loopback: node provider.mjs PORT TOKEN_SECONDS CLIENT_ID CLIENT_SECRET
// It prints a line when it listens. Each line of its input makes it sign with a new key, and it prints a line again.
import { generateKeyPairSync } from "node:crypto";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import Provider from "oidc-provider";

const [port, seconds, id, secret] = process.argv.slice(2);
const keys = [];
let serve;

function rotate() {
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const key = { ...privateKey.export({ format: "jwk" }), kid: `key-${keys.length}` };
  const sign = { kid: key.kid, alg: keys.length % 2 ? "PS256" : "RS256" };
  keys.unshift(key);
  const resourceIndicators = {
    defaultResource: () => "urn:kafka",
    getResourceServerInfo: () => ({ scope: "", audience: "kafka", accessTokenFormat: "jwt", jwt: { sign } }),
  };
  serve = new Provider(`http://127.0.0.1:${port}`, {
    clients: [
      { client_id: id, client_secret: secret, grant_types: ["client_credentials"], redirect_uris: [], response_types: [] },
    ],
    jwks: { keys: keys.slice(0, 2) },
    features: { clientCredentials: { enabled: true }, devInteractions: { enabled: false }, resourceIndicators },
    ttl: { ClientCredentials: Number(seconds) },
    extraTokenClaims: () => ({ groups: ["writers"] }),
  }).callback();
}

rotate();
createServer((request, response) => serve(request, response)).listen(port, "127.0.0.1", () => console.log("ready"));
for await (const _ of createInterface({ input: process.stdin })) {
  rotate();
  console.log("ready");
}
process.exit();
