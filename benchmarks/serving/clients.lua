-- Makes wrk pose as a proxy for many clients. NN in the path becomes two digits of the client.
-- The arguments are the pause between requests in ms, and the number of clients.
local requests, sent = {}, 0

function init(arguments)
  pause, clients = tonumber(arguments[1]), tonumber(arguments[2])
  for number = 0, clients - 1 do
    wrk.headers["X-Forwarded-For"] = ("10.0.%d.%d"):format(math.floor(number / 256), number % 256)
    requests[number] = wrk.format(nil, (wrk.path:gsub("NN", ("%02d"):format(number % 100))))
  end
end

function delay()
  return pause
end

function request()
  sent = sent + 1
  return requests[sent % clients]
end

function done(summary)
  local errors = summary.errors
  print(summary.requests, errors.status, errors.connect + errors.read + errors.write + errors.timeout)
end
