// Prints what Pyth's client gets from the Hermes URL in the first argument, as JSON.
// The second argument is a Unix time: the client waits for a streamed price that is later.
import { HermesClient } from "@pythnetwork/hermes-client";

const [url, after] = process.argv.slice(2);
const hermes = new HermesClient(url);
const feeds = await hermes.getPriceFeeds({ query: "eth/usd", assetType: "crypto" });
const ids = feeds.map((feed) => feed.id);
const stream = await hermes.getPriceUpdatesStream(ids, { parsed: true });
const streamed = await new Promise((resolve, reject) => {
  stream.onerror = reject;
  stream.onmessage = ({ data }) => {
    const update = JSON.parse(data);
    if (update.parsed[0].price.publish_time > Number(after)) resolve(update);
  };
});
stream.close();
const latest = await hermes.getLatestPriceUpdates(ids, { encoding: "base64" });
const timed = await hermes.getPriceUpdatesAtTimestamp(streamed.parsed[0].price.publish_time - 1, ids);
console.log(JSON.stringify({ feeds, streamed, latest, timed }));
