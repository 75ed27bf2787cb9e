// node calls.mjs CLIENT ADDRESS: makes the calls of a JSON array on standard input with one of
// Riak's clients, and prints the array of their results. A call is [name, bucket, key, value].
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { promisify } from "node:util";

const require = createRequire(`${process.env.CARILLON_CLIENTS}/`);
const [clientName, address] = process.argv.slice(2);

async function basho() {
  const Riak = require("basho-riak-client");
  const client = await new Promise((resolve, reject) => {
    new Riak.Client([address], (error, started) => (error ? reject(error) : resolve(started)));
  });
  const call = (name, ...options) => promisify(client[name]).call(client, ...options);
  return {
    ping: () => call("ping"),
    put: (bucket, key, value) => call("storeValue", { bucket, key, value }).then(() => null),
    async get(bucket, key) {
      const found = await call("fetchValue", { bucket, key, convertToJs: bucket === "data" });
      if (found.isNotFound) return null;
      return bucket === "data" ? found.values[0].value : found.values[0].value.toString();
    },
    delete: (bucket, key) => call("deleteValue", { bucket, key }).then(() => null),
    buckets: async () => (await call("listBuckets", { stream: false })).buckets,
    keys: async (bucket) => (await call("listKeys", { bucket, stream: false })).keys,
    n_val: async (bucket) => (await call("fetchBucketProps", { bucket })).nVal,
    replicas: async (bucket, key) =>
      (await call("fetchPreflist", { bucket, key })).preflist.map((replica) => replica.node),
  };
}

async function noRiak() {
  const client = new (require("no-riak").Client)({ connectionString: address });
  return {
    ping: () => client.ping().then(() => true),
    put(bucket, key, value) {
      const content = { value: typeof value === "string" ? value : JSON.stringify(value) };
      return client.put({ bucket, key, content }).then(() => null);
    },
    async get(bucket, key) {
      const value = (await client.get({ bucket, key }))?.content[0].value ?? null;
      return Buffer.isBuffer(value) ? value.toString() : value;
    },
    delete: (bucket, key) => client.del({ bucket, key }).then(() => null),
    buckets: () => client.listBuckets(),
    keys: (bucket) => client.listKeys({ bucket }),
    n_val: async (bucket) => (await client.getBucket({ bucket })).props.n_val,
  };
}

const client = await { "basho-riak-client": basho, "no-riak": noRiak }[clientName]();
const results = [];
for (const [name, ...options] of JSON.parse(readFileSync(0, "utf8"))) {
  results.push(await client[name](...options).catch((error) => ({ error: `${error}` })));
}
process.stdout.write(`${JSON.stringify(results)}\n`, () => process.exit(0));
