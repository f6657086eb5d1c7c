// The names of a band's edges, by the rules of network/bands.py. The page loads this module without
// the verifier, so it must import nothing.

/** Return a Map from each pair that has a band among `pairs` to its edges, {low, high}. */
export function findBands(pairs) {
  const [free, bands] = [new Set(pairs), new Map()];
  for (const pair of [...free].sort()) {
    const [low, high] = [`${pair}LOW`, `${pair}HIGH`];
    if (![pair, low, high].every((one) => free.has(one))) continue;
    bands.set(pair, { low, high });
    free.delete(low);
    free.delete(high);
  }
  return bands;
}

/** Return `pairs` in their order, without the edges of the bands among them. */
export function omitEdges(pairs) {
  const edges = new Set([...findBands(pairs).values()].flatMap(Object.values));
  return pairs.filter((pair) => !edges.has(pair));
}
