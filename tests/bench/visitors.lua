-- For wrk: sends the requests of 10,000 users in turn, and prints the result as a last line of JSON.

local requests, last = {}, 0

function init()
    for user = 1, 10000 do
        requests[user] = wrk.format("GET", "/", {user = "user-" .. user})
    end
end

function request()
    last = last % #requests + 1
    return requests[last]
end

function done(summary, latency)
    local failed = 0
    for _, count in pairs(summary.errors) do
        failed = failed + count
    end
    print(string.format('{"requests": %d, "failed": %d, "seconds": %f, "p99_ms": %f}',
                        summary.requests, failed, summary.duration / 1e6, latency:percentile(99) / 1000))
end
