-- Gives the commands of an append, and changes nothing. KEYS: a key that never exists. ARGV: the name of a cluster, or "".
-- errors.c and survey.c look for the words "qvtd tried" in the error.
local key, cluster = KEYS[1], ARGV[1]

-- Redis 6.2 puts the script's line before an error, and may end it with a line break.
local function refuse(why, command)
  local words = why:gsub('^@user_script: ?%d+: %-?', ''):gsub('%s+$', '')
  return redis.error_reply(words .. ' (qvtd tried ' .. command .. ')')
end

for _, command in ipairs({
  {'XADD', key, 'NOMKSTREAM', '*', 'change', ''}, {'XTRIM', key, 'MINID', '0'}, {'XREVRANGE', key, '+', '-'},
  {'XRANGE', key, '-', '+'}, {'HLEN', key}, {'HDEL', key, ''}, {'ZCARD', key}, {'ZADD', key, 'XX', '0', ''},
  {'ZREM', key, ''}, {'DEL', key},
}) do
  local reply = redis.pcall(unpack(command))
  if type(reply) == 'table' and reply.err then
    return refuse(reply.err, command[1])
  end
end

-- These commands always have an effect, so the script only asks for the rights. Redis 6.2 cannot be asked.
local may = redis.acl_check_cmd
if may and not may('HSET', key, '', '') then
  return refuse('NOPERM the user lacks a right', 'HSET')
end
if may and cluster ~= '' and not may('PUBLISH', '{qvt:' .. cluster .. '}:events', '') then
  return refuse('NOPERM the user lacks a right', 'PUBLISH')
end
return 1
