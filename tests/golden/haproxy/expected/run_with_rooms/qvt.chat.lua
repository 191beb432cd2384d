local name, map = 'qvt.chat', Map.new('/tmp/qvt-folder/qvt.chat.map', Map._str)
-- The other lines equal those of qvt.Order.lua.
