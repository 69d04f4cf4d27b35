-- This is what a script gets in place of the table redis. It follows ledger.lua.
local protocol = 2

-- aside calls the ledger, which reads replies of RESP 2.
local function aside(use, argument)
	if protocol == 2 then return use(argument) end
	server.setresp(2)
	local result = use(argument)
	server.setresp(protocol)
	return result
end

-- A write has to be settled even if it fails. A failed one changes nothing, so it runs again to raise the server's own error.
local function confined(call)
	return function(...)
		local command = {...}
		local claimed = aside(admit, command)
		if not claimed then return call('refused by effectonce') end
		local reply = server.pcall(...)
		for _, key in ipairs(claimed) do aside(settle, key) end
		if type(reply) == 'table' and reply.err then return call(...) end
		if string.lower(command[1]) == 'select' then here = tostring(command[2]) end
		return reply
	end
end

local function setresp(version)
	server.setresp(version)
	protocol = tonumber(version)
end
return setmetatable({call = confined(server.call), pcall = confined(server.pcall), setresp = setresp, owned = owned}, {__index = server})
