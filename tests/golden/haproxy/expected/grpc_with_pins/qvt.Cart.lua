local name, map = 'qvt.Cart', Map.new('/etc/haproxy/qvt.Cart.map', Map._str)
-- The other lines equal those of qvt.Order.lua.
