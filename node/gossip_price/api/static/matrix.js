// The connectivity matrix. Each row has one member's reported message counts from the others. The
// node classifies members as `isolated` or `deaf`; this module only highlights them.

import { drawIfChanged, find, make, setText } from "./dom.js";
import { formatCount } from "./format.js";
import { describeOffline, isOffline } from "./model.js";
import { drawMember, findMember, formatMember } from "./names.js";

/** Above this many members, cells have no room for a count and show only a colour and tooltip. */
const NUMBERS_MAX = 24;

export function drawMatrix({ network }) {
  if (network === null) return;
  const { matrix, isolated = [], deaf = [] } = network;
  const size = matrix.members.length;
  // A sole member has no peer to report on.
  find("connectivity").hidden = size === 1;
  const known = new Map(matrix.members.map((address) => [address, findMember(network, address)]));
  const labels = [...known.values()].map(({ name, state }) => [name, state]);
  // A silent member's row keeps its last counts.
  const reports = matrix.rows.filter(
    (row) => !isOffline(known.get(row.member)) && row.heard.some((count) => count !== null),
  ).length;
  setText(find("matrix-aside"), `${reports} of ${size} reporting`);
  drawIfChanged(find("matrix"), [matrix, labels, isolated, deaf], () => [
    drawTable(matrix, known, isolated, deaf),
  ]);
  drawVerdict(matrix, known, isolated, deaf);
}

function drawTable(matrix, known, isolated, deaf) {
  const number = (address) => String(known.get(address).index ?? "?");
  const name = (address) => formatMember(known.get(address));
  const isAddressOffline = (address) => isOffline(known.get(address));
  const columns = matrix.members.map((address) => {
    const lost = isolated.includes(address) || isAddressOffline(address);
    return make("th", { scope: "col", class: lost ? "lost" : null, title: name(address) }, number(address));
  });
  const rows = matrix.rows.map((row) => {
    const isDeaf = deaf.includes(row.member);
    const isSilent = isAddressOffline(row.member);
    const maxCount = Math.max(1, ...row.heard.map((count) => count ?? 0));
    const cells = row.heard.map((count, at) => {
      const sender = matrix.members[at];
      const cell = make(
        "td",
        {},
        sender === row.member
          ? ""
          : count === null
            ? "·"
            : matrix.members.length > NUMBERS_MAX
              ? ""
              : formatCount(count),
      );
      // Counts are cumulative, so `hears` is needed to detect a link that has failed since.
      const isLinkDown = count === 0 || row.hears?.[at] === false;
      cell.title =
        sender === row.member
          ? "Same member"
          : `Messages received by ${name(row.member)} from ${name(sender)}: ${count ?? "not reported"}${isLinkDown ? " (currently not receiving)" : ""}`;
      if (sender === row.member) cell.className = "self";
      else if (count === null) cell.className = "unknown";
      else if (isolated.includes(sender) || isAddressOffline(sender)) cell.className = "lost";
      else if (isLinkDown) cell.className = "none";
      else cell.className = `heat-${Math.max(1, Math.ceil((4 * count) / maxCount))}`;
      return cell;
    });
    const label = make("div", { class: "numbered" }, make("b", {}, number(row.member)), drawMember(known.get(row.member)));
    const head = make("th", { scope: "row", title: row.member }, label);
    const tag = isDeaf
      ? "not receiving"
      : isSilent
        ? describeOffline(known.get(row.member))
        : known.get(row.member)?.me
          ? "this node"
          : null;
    if (tag) label.append(make("span", { class: `tag ${isDeaf || isSilent ? "bad" : ""}` }, tag));
    return make("tr", { class: isDeaf ? "deaf" : isSilent ? "stale" : null }, head, ...cells);
  });
  return make(
    "table",
    {
      class: `matrix ${matrix.members.length > NUMBERS_MAX ? "dense" : ""}`,
      "aria-labelledby": "matrix-title",
    },
    make("thead", {}, make("tr", {}, make("td", { class: "corner" }, "from →"), ...columns)),
    make("tbody", {}, ...rows),
  );
}

function drawVerdict(matrix, known, isolated, deaf) {
  const name = (address, noun = "Member") => formatMember(known.get(address), noun);
  const offline = matrix.members.filter((address) => isOffline(known.get(address)));
  const sentences = [];
  for (const [word, addresses] of Map.groupBy(offline, (address) => describeOffline(known.get(address)))) {
    const names = addresses.map((address, at) => name(address, at === 0 ? "Member" : "member"));
    sentences.push(`${listNames(names)} ${names.length > 1 ? "are" : "is"} ${word}.`);
  }
  const onlineOnly = (list) => list.filter((address) => !offline.includes(address));
  for (const address of onlineOnly(isolated))
    sentences.push(`${name(address)} is isolated: most members receive nothing from it.`);
  for (const address of onlineOnly(deaf))
    sentences.push(`${name(address)} is not receiving from some or all members.`);
  const verdict = find("matrix-verdict");
  verdict.dataset.good = String(sentences.length === 0);
  setText(verdict, sentences.join(" ") || "No connectivity problems detected.");
}

function listNames(names) {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}
