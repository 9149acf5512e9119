// SPDX-License-Identifier: Apache-2.0
//
//     node uses.js PORT
const { isDeepStrictEqual } = require("util");
const redis = require("redis").createClient({ url: `redis://127.0.0.1:${process.argv[2]}` });

redis.connect().then(async () => {
  const seen = await redis.multi().set("js", "1", { EX: 600 }).incr("js").exec();
  seen.push(await redis.eval("return redis.call('GET', KEYS[1])", { keys: ["js"] }));
  for await (const key of redis.scanIterator({ MATCH: "js" })) seen.push(key);
  console.log(`node-redis: ${isDeepStrictEqual(seen.flat(), ["OK", 2, "2", "js"]) ? "works" : "wrong"}`);
  await redis.quit();
});
