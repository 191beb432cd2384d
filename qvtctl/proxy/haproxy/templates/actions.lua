--- The actions that the rules call as lua.NAME.ACTION. README.md explains the placeholders and the variables.
--- qvtctl writes this file without the lines that begin with three dashes. names.h describes the keys of the map.
---
local name, map = '@NAME@', Map.new('@MAP@', Map._str)
---
--- ==== waiting for a server: the actions `wait` and `pin` ====
---
--- HAProxy may end an action without notice if the client gives up. So waiting requests are counted by their deadlines.
local waiting = {} -- for each second: how many requests wait until then

-- Waiting requests may take half of the frontend's maxconn, or of the global one if that is 0.
local function has_room(maxconn)
  local count, now = 0, core.now().sec
  for deadline, requests in pairs(waiting) do
    if deadline < now then waiting[deadline] = nil else count = count + requests end
  end
  return count < (maxconn > 0 and maxconn or core.get_info().Maxconn) // 2
end

--- A held slot may still have a server for requests that only read.
local function find_server(txn)
  local key = txn:get_var('txn.qvt_slot') .. (txn:get_var('txn.qvt_hops') or '')
  local method = txn.sf:method()
  local reads = (method == 'GET' or method == 'HEAD') and not txn.f:req_hdr('upgrade')
  return reads and map:lookup(key .. '@READS@') or map:lookup(key) or '@NO_SERVER@'
end

-- Waits 3 s for qvtctl to fill the map, and 20 s for a slot that moves.
core.register_action(name .. '.wait', { 'http-req' }, function(txn, maxconn, without_map)
  for _ = 1, 150 do
    if map:lookup('@DIGEST_KEY@') then break end
    core.msleep(20)
  end
  local server = map:lookup('@DIGEST_KEY@') and find_server(txn) or without_map
  if server == '@WAIT@' and has_room(tonumber(maxconn)) then
    local deadline = core.now().sec + 21
    waiting[deadline] = (waiting[deadline] or 0) + 1
    repeat
      core.msleep(100)
      server = find_server(txn)
    until server ~= '@WAIT@' or core.now().sec >= deadline
    waiting[deadline] = (waiting[deadline] or 1) - 1
  end
  txn:set_var('txn.qvt_server', server)
end, 2)

-- Another proxy may have learned of a silo a moment sooner. So a new pin waits up to 1 s for it.
core.register_action(name .. '.pin', { 'http-req' }, function(txn)
  local tag, issued = txn:get_var('txn.qvt_pin'):match('^(%x+)%.%d+%.(%d+)')
  for _ = 1, 50 do
    if not tag or math.abs(core.now().sec - tonumber(issued)) > 2 then return end
    core.msleep(20)
    local server = map:lookup(tag)
    if server then txn:set_var('txn.qvt_pinned', server) return end
  end
end)

--- ==== testers: the action `tester` ====
---
--- A tester sends the rollout's token in a link, a header or a cookie. The name of the cookie is the action's argument.
---
-- Returns the token of a tester's link. The silo gets the query without it.
local function take_link(txn)
  local before, token, after = ('&' .. txn.sf:query()):match('^(.-)&qvt%-tester=([^&]*)(.*)')
  if token then
    local query = (before .. after):sub(2)
    txn.http:req_set_uri(txn.sf:url():match('^[^?]*') .. (query == '' and '' or '?') .. query)
  end
  return token
end

-- With old-TOKEN, a trial asks the old build. If the target stood in, it would be compared with itself.
local function ask_old_build(txn, token)
  txn.http:req_set_header('qvt-tester', 'old-' .. token)
  txn:set_var('txn.qvt_private', true)
  txn:set_var('txn.qvt_user', '@USER_TRIAL@')
  txn:set_var('txn.qvt_purpose', '@PURPOSE_TRIAL@')
  local key = '@TESTERS@' .. token
  while map:lookup(key) do
    if map:lookup(key) == txn:get_var('txn.qvt_server') then
      txn:set_var('txn.qvt_server', '@NO_SERVER@')
    end
    key = key .. '+'
  end
end

-- A wrong token counts as none. If the proxy cannot tell whether it is wrong, the request gets no server.
core.register_action(name .. '.tester', { 'http-req' }, function(txn, cookie)
  local link, header = take_link(txn), txn.f:req_hdr('qvt-tester')
  local given = link or header or txn.sf:req_cook(cookie)
  local for_old = given:match('^old%-(%x+)$')
  if for_old and map:lookup('@TESTERS@' .. for_old) then return ask_old_build(txn, for_old) end
  local token = given:match('^%x+$')
  local key = token and '@TESTERS@' .. token
  local is_tester = key and (map:lookup(key) or not map:lookup('@TESTERS@'))
  txn.http:req_set_header('qvt-tester', is_tester and token or 'off')
  if link then txn:set_var('txn.qvt_link', is_tester and token or '') end
  if link or is_tester then txn:set_var('txn.qvt_private', true) end
  if is_tester then
    txn:set_var('txn.qvt_user', '@USER_TESTER@')
    -- A drain waits only for a person who may have a login. The header comes from a script, such as that of --test.
    if header or not txn:get_var('txn.qvt_pin') then txn:set_var('txn.qvt_purpose', '@PURPOSE_TRIAL@') end
    txn:set_var('txn.qvt_server', map:lookup(key .. (txn:get_var('txn.qvt_hops') or '')) or '@NO_SERVER@')
  end
end, 1)

--- ==== --pin-cookie: the actions `join_cookies` and `prefix` ====
---
--- The rules that read the pin look at one Cookie header, but a request may have several.
--- HAProxy numbers the values of a header from 0.
core.register_action(name .. '.join_cookies', { 'http-req' }, function(txn)
  txn.http:req_set_header('cookie', table.concat(txn.http:req_get_headers().cookie, '; ', 0))
end)

local MONTHS = { jan = 1, feb = 2, mar = 3, apr = 4, may = 5, jun = 6,
                 jul = 7, aug = 8, sep = 9, oct = 10, nov = 11, dec = 12 }

-- Programs write dates in several formats. In each, the day comes before the year (RFC 6265, 5.1.1).
local function is_past(date)
  local hour, minute, second = date:match('(%d%d?):(%d%d?):(%d%d?)')
  local day, year = date:gsub('%d+:%d+:%d+', ''):match('(%d%d?)%D+(%d%d%d?%d?)')
  local month
  for word in date:gmatch('(%a%a%a)%a*') do month = month or MONTHS[word] end
  if not (hour and day and month) then return false end

  year = tonumber(year)
  if year < 70 then year = year + 2000 elseif year < 100 then year = year + 1900 end
  local digits = ('%04d%02d%02d%02d%02d%02d'):format(year, month, day, hour, minute, second)
  return digits <= os.date('!%Y%m%d%H%M%S')
end

--- An answer deletes a cookie by an empty value, by Max-Age or by Expires. Such a cookie gets no prefix.
local function is_deletion(value, attributes)
  if value:match('^"?%s*$') then return true end
  local max_age = attributes:match(';%s*max%-age%s*=%s*(%-?%d+)')
  if max_age then return tonumber(max_age) <= 0 end
  return is_past(attributes:match(';%s*expires%s*=([^;]*)') or '')
end

-- Returns nil if the fallback has answered, or if a further try has added the prefix already.
local function choose_prefix(txn)
  if txn:get_var('txn.qvt_room') then return txn:get_var('txn.qvt_prefix') end

  local pin
  if txn:get_var('txn.qvt_new_pin') then
    pin = txn:get_var('txn.qvt_new_pin') .. '.' .. core.now().sec
  elseif txn:get_var('txn.qvt_pinned') == txn.sf:srv_name() then
    pin = txn:get_var('txn.qvt_pin'):match('^%x+%.%d+%.%d+')
  end
  return pin and pin .. '.' .. txn:get_var('txn.qvt_slot')
end

local COOKIE_BYTES_MAX = 4096 -- browsers drop a larger cookie

-- In a quoted value, the prefix goes inside the quotes.
core.register_action(name .. '.prefix', { 'http-res' }, function(txn, cookie)
  local prefix = choose_prefix(txn)
  if not prefix then return end

  local lines = txn.http:res_get_headers()['set-cookie']
  txn.http:res_del_header('set-cookie')
  for i = 0, #lines do
    local key, equals, value, attributes = lines[i]:match('^([^=%s]*)(%s*=%s*"?)([^;]*)(.*)')
    local pair = key == cookie and key .. equals .. prefix .. '~' .. value
    if pair and #pair <= COOKIE_BYTES_MAX and not is_deletion(value, attributes:lower()) then
      lines[i] = pair .. attributes
      if not txn:get_var('txn.qvt_user') then txn:set_var('txn.qvt_user', '@USER_NEW@') end
    end
    txn.http:res_add_header('set-cookie', lines[i])
  end
end, 1)
