// This file is only compiled. It checks that the package's type declarations are usable.
import { type Proven, Unproven, verifyPrice } from "gossip-price-verify";
import { type Band, Client, ClientError, type CurrentPrice, webStorage } from "gossip-price-verify/client";
import { fileStorage } from "gossip-price-verify/file-storage";

export function read(text: string): Proven | string {
  try {
    return verifyPrice(JSON.parse(text).prices[0], ["0x"]);
  } catch (error) {
    return error instanceof Unproven ? error.reason : String(error);
  }
}

export async function readBand(text: string): Promise<Band | null> {
  const client = new Client({ nodes: "http://127.0.0.1:8081", trust: "0x", requireBand: true });
  return verifyPrice(JSON.parse(text)).band ?? (await client.latest("ETH-USD")).band;
}

export async function watch(isBrowser: boolean): Promise<CurrentPrice | Record<string, string>> {
  const storage = isBrowser ? webStorage("epochs", localStorage) : fileStorage("epochs.json");
  const client = new Client({ nodes: ["http://127.0.0.1:8081"], trust: "0x", storage, maxAge: 5 });
  try {
    for await (const price of client.stream("ETH-USD", "BTC-USD")) return price;
    return await client.latest("ETH-USD");
  } catch (error) {
    return error instanceof ClientError ? error.causes : {};
  } finally {
    client.close();
  }
}
