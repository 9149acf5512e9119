// SPDX-License-Identifier: Apache-2.0

/// The parts of the libraries that call functions of the script. They are written in Lua, so a script can pause or call
/// a command inside of them. The library function of the same name has checked the arguments.
enum Prelude {
    /// In the order in which the text returns them.
    enum Function: Int { case pcall, attempt, xpcall, apply, load, foreach, foreachi, sort, gmatch, gsub }

    static let chunk: SharedChunk = {
        do throws(ScriptError) {
            return try Compiler.compile(Array(text.utf8), origin: "=prelude")
        } catch {
            preconditionFailure("The prelude does not compile: \(error.message)")
        }
    }()

    private static let text = """
        local search = ...
        local type, error, next, rawget, loadstring = type, error, next, rawget, loadstring
        local sub, concat = string.sub, table.concat

        -- The machine knows these two: an error makes the innermost of them return false.
        local function pcall(f, ...) return true, f(...) end
        local function attempt(f, ...) return true, f(...) end

        local function handle(handler, ok, ...)
          if ok then return true, ... end
          if type(handler) == 'function' then
            local handled, result = attempt(handler, ...)
            if handled then return false, result end
          end
          return false, 'error in error handling'
        end
        local function xpcall(f, handler) return handle(handler, attempt(f)) end

        local function apply(f, value) return (f(value)) end

        local function load(read, name)
          local parts = {}
          while true do
            local ok, part = attempt(read)
            if not ok then return nil, part end
            if part == nil or part == '' then return loadstring(concat(parts), name) end
            if type(part) ~= 'string' and type(part) ~= 'number' then
              return nil, 'reader function must return a string'
            end
            parts[#parts + 1] = part
          end
        end

        local function foreach(t, f)
          for key, value in next, t do
            local result = f(key, value)
            if result ~= nil then return result end
          end
        end

        local function foreachi(t, f)
          for index = 1, #t do
            local result = f(index, rawget(t, index))
            if result ~= nil then return result end
          end
        end

        -- Quicksort with the median of three. It chooses as Lua does, so equal items end up in the same order.
        local function ascending(a, b) return a < b end
        local function partition(t, before, low, high, middle)
          local pivot, up, down = t[middle], low, high - 1
          t[middle], t[down] = t[down], pivot
          while true do
            up, down = up + 1, down - 1
            while before(t[up], pivot) do
              if up > high then return end
              up = up + 1
            end
            while before(pivot, t[down]) do
              if down < low then return end
              down = down - 1
            end
            if down < up then break end
            t[up], t[down] = t[down], t[up]
          end
          t[up], t[high - 1] = t[high - 1], t[up]
          return up
        end
        local function sortRange(t, before, low, high)
          while low < high do
            if before(t[high], t[low]) then t[low], t[high] = t[high], t[low] end
            if high - low == 1 then break end
            local middle = (low + high - (low + high) % 2) / 2
            if before(t[middle], t[low]) then t[middle], t[low] = t[low], t[middle]
            elseif before(t[high], t[middle]) then t[middle], t[high] = t[high], t[middle] end
            if high - low == 2 then break end
            local place = partition(t, before, low, high, middle)
            if not place then return false end
            local first, last = place + 1, high
            if place - low < high - place then first, last, low = low, place - 1, place + 1 else high = place - 1 end
            if not sortRange(t, before, first, last) then return false end
          end
          return true
        end
        local function sort(t, before)
          if not sortRange(t, before or ascending, 1, #t) then error('invalid order function for sorting', 2) end
        end

        local function gmatch(subject, pattern)
          local position = 0
          local function advance(first, last, ...)
            if not first then return end
            position = last > first and last or last + 1
            return ...
          end
          return function() return advance(search(subject, pattern, position, false)) end
        end

        local function replace(with, first, last, ...)
          if not first then return end
          if type(with) == 'table' then return first, last, with[...] end
          return first, last, (with(...))
        end
        local function gsub(subject, pattern, with, most)
          local parts, size, count, position, copied = {}, 0, 0, 0, 0
          while count < most do
            local first, last, value = replace(with, search(subject, pattern, position, true))
            if not first then break end
            if value then
              local kind = type(value)
              if kind ~= 'string' and kind ~= 'number' then error('invalid replacement value (a ' .. kind .. ')', 2) end
              parts[size + 1], parts[size + 2] = sub(subject, copied + 1, first), value
              size, copied = size + 2, last
            end
            count, position = count + 1, last > first and last or last + 1
          end
          parts[size + 1] = sub(subject, copied + 1)
          return concat(parts), count
        end

        return pcall, attempt, xpcall, apply, load, foreach, foreachi, sort, gmatch, gsub
        """
}
