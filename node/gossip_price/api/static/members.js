// The members table: state, observation, clock offset, peers, last contact and version.

import { drawIfChanged, find, make, makeCell, makeTable, setText } from "./dom.js";
import { formatAgo, formatOffset, formatPrice } from "./format.js";
import { computeLastSeenAgeMs, getNow, isOffline, analyzeRound } from "./model.js";
import { drawMember } from "./names.js";

/** A heartbeat can take two seconds to arrive, so a smaller offset does not indicate clock skew. */
const CLOCK_SKEW_MS = 2000;
const COLUMNS = ["Member", "State", "Observed", "Clock offset", "Peers", "Last seen", "Version"];
/** A bootstrap node receives no heartbeats and only knows which members are connected to it. */
const BOOTSTRAP_COLUMNS = COLUMNS.slice(0, 2);

export function drawMembers(state) {
  const { network } = state;
  if (network === null) return;
  const { members, quorum, connections } = network;
  const alive = members.filter((member) => !isOffline(member)).length;
  setText(
    find("members-aside"),
    `${quorum.alive === null ? "" : `${alive} of ${members.length} alive, `}${quorum.needed} required, ${connections.members} connected to this node`,
  );
  const now = getNow(state);
  const round = state.rounds.find((one) => one.observed.length > 0);
  const byMember = round ? analyzeRound(state, round).byMember : new Map();
  const shown = members.map((member) =>
    describe(member, byMember.get(member.address), network, now),
  );
  const columns = listColumns(network);
  drawIfChanged(find("members"), shown, () => [
    makeTable(
      "Members",
      columns,
      shown.map((member) => drawRow(member, columns)),
    ),
  ]);
}

function listColumns({ role, members }) {
  if (role === "bootstrap") return BOOTSTRAP_COLUMNS;
  return COLUMNS.filter((name) => name !== "Peers" || members.length > 1);
}

function describe(member, observation, network, now) {
  const ageMs = computeLastSeenAgeMs(member, now);
  const offsetMs = member.clockOffsetMs;
  return {
    address: member.address,
    index: member.index,
    name: member.name,
    me: member.me,
    state: member.state ?? (member.connected ? "connected" : "not connected"),
    obstacle: member.inOtherEpoch ? "other epoch" : member.cannotSign ? "cannot sign" : null,
    observation: observation?.price ? formatPrice(observation.price) : "–",
    isPriceOutlier: observation?.isOutlier === true,
    clock: member.me || offsetMs === null || offsetMs === undefined ? "–" : formatOffset(offsetMs),
    isClockSkewed: Math.abs(offsetMs ?? 0) > CLOCK_SKEW_MS,
    peers: member.peers && !isOffline(member) ? `${member.peers.length} of ${network.members.length - 1}` : "–",
    hasTooFewPeers: member.peers
      ? member.peers.length < Math.min(network.quorum.needed - 1, network.members.length - 1)
      : false,
    lastSeen: member.me || member.inOtherEpoch || ageMs === null ? "–" : formatAgo(ageMs),
    version: member.version ?? "–",
  };
}

function drawRow(member, columns) {
  const [identity, state, observed, clock, peers, lastSeen, version] = COLUMNS;
  const cells = [
    makeCell(
      identity,
      make(
        "div",
        { class: "numbered" },
        make("b", {}, String(member.index)),
        drawMember(member),
        member.me ? make("span", { class: "tag" }, "this node") : null,
      ),
      { class: "identity" },
    ),
    makeCell(
      state,
      member.obstacle
        ? make("span", { class: "state late" }, member.obstacle)
        : make("span", { class: `state ${member.state}` }, member.state === "never" ? "never seen" : member.state),
    ),
    makeCell(observed, member.observation, {
      class: member.isPriceOutlier ? "number off" : "number",
    }),
    makeCell(clock, member.clock, { class: member.isClockSkewed ? "number off" : "number" }),
    makeCell(peers, member.peers, { class: member.hasTooFewPeers ? "number off" : "number" }),
    makeCell(lastSeen, member.lastSeen),
    makeCell(version, make("span", { class: "version", title: member.version }, member.version)),
  ];
  return make(
    "tr",
    { role: "row", "data-state": member.state, "data-member": member.index },
    ...cells.filter((cell) => columns.includes(cell.dataset.label)),
  );
}
