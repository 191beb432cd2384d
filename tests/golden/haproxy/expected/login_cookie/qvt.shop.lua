local name, map = 'qvt.shop', Map.new('/etc/haproxy/qvt.shop.map', Map._str)
-- The other lines equal those of qvt.Order.lua.
