-- SPDX-License-Identifier: Apache-2.0
--
-- wrk's script for sqs_figures.py. With one argument, it repeats that request. With all, it takes batches through
-- their send, receive and delete.

function init(args)
  local send, receive, delete_head, delete_body, entry, receipt = unpack(args)
  -- wrk does not say to which connection a call belongs, so any free one sends what an answer has made due.
  local due = {}

  function request()
    return table.remove(due) or send
  end

  if not receive then
    return
  end

  function response(_, _, body)
    local entries = {}
    -- The answer to a native ack names receipts too.
    local last = body:find('^{"[Mm]essages"') and select(2, body:find(receipt, 1, true))
    while last do
      entries[#entries + 1] = entry:format(body:match('"(.-)"', last + 1), #entries)
      last = select(2, body:find(receipt, last, true))
    end
    if #entries > 0 then
      local content = delete_body:format(table.concat(entries, ","))
      due[#due + 1] = delete_head .. #content .. "\r\n\r\n" .. content
    elseif body:find('"ids"', 1, true) or body:find('"MD5OfMessageBody"', 1, true) then
      due[#due + 1] = receive
    end
  end
end
