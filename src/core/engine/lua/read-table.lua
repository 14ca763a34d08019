-- Reads a table in pages, and leaves out the rows of each page whose digest is among the arguments. It writes nothing,
-- and needs no prelude.
-- Returns for each page its digest and its keys and rows, or only the position of its digest among the arguments.
local known = {}
for position, digest in ipairs(ARGV) do known[digest] = position end

local fields = redis.call('HGETALL', KEYS[1])
local pages, first = {}, 1
for last = 2, #fields, 2 do
  -- One key in 16 ends a page. That depends only on the key, so a new or deleted row does not shift the later pages.
  if last == #fields or redis.sha1hex(fields[last - 1]):sub(1, 1) == '0' then
    local digest = redis.sha1hex(table.concat(fields, '\n', first, last))
    pages[#pages + 1] = known[digest] or { digest, unpack(fields, first, last) }
    first = last + 1
  end
end
return pages
