-- Chooses the text that Envoy hashes to pick a gateway: the request's session ID, or else its API key.
-- The chart defines the variables session_headers, identity_header and spread_without_session.

local key_headers = {identity_header, "x-api-key", "x-goog-api-key", "api-key", "authorization"}

-- These hooks name their session in the body. The hooks of Gemini CLI and Copilot CLI are routed by API key, because
-- those agents name no session in their requests to models, which must reach the same gateway.
local session_hooks = {["claude-code"] = true, codex = true, anthropic = true}

-- A larger check is not buffered.
local max_check_bytes = 64 * 1024 * 1024

-- Only the start of a check is searched, because other requests wait while this script runs.
local max_scan_bytes = 256 * 1024

-- Returns the position of the quote that ends a JSON string, or nil.
local function find_string_end(text, start)
  local at = text:find('["\\]', start + 1)
  while at and text:sub(at, at) == "\\" do
    at = text:find('["\\]', at + 2)
  end
  return at
end

-- Returns the member session_id of a JSON object, or nil. It skips nested objects, such as a tool's arguments.
local function read_session_id(text)
  local depth = 0
  local at = text:find("{", 1, true)
  while at do
    local character = text:sub(at, at)
    if character == "{" then
      depth = depth + 1
    elseif character == "}" then
      depth = depth - 1
    else
      local id = depth == 1 and text:match('^"session_id"%s*:%s*"([^"]+)"', at)
      if id then
        return id
      end
      at = find_string_end(text, at)
    end
    at = at and text:find('[{}"]', at + 1)
  end
  return nil
end

-- Returns the first of these headers that has a value, or nil.
local function find_header(request, names)
  for _, name in ipairs(names) do
    local value = request:headers():getAtIndex(name, 0)
    if value and value ~= "" then
      return value
    end
  end
  return nil
end

-- Returns the session ID in the body of a hook's check, or nil.
local function read_check_session(request)
  local size = tonumber(request:headers():get("content-length") or "0")
  local body = size <= max_check_bytes and request:body()
  return body and read_session_id(body:getBytes(0, math.min(body:length(), max_scan_bytes))) or nil
end

-- Returns the text to hash, or nil if any gateway will do.
local function choose_route(request)
  local path = request:headers():get(":path") or ""
  local hook = path:match("^/andon/hooks/([%w-]+)")
  local session = find_header(request, session_headers)
    or read_session_id(request:headers():get("x-codex-turn-metadata") or "")
    or session_hooks[hook] and read_check_session(request)
  if session then
    return session
  end
  if spread_without_session and not hook then
    return nil
  end
  local key = find_header(request, key_headers) or path:match("[?&]key=([^&]+)")
  return key and (key:match("^%a+ +(.+)") or key) -- without "Bearer"
end

-- Envoy calls this for each request. Unlike a header, filter state is not forwarded.
function envoy_on_request(request)
  local route = choose_route(request)
  if route then
    request:streamInfo():filterState():set("andon.route", "envoy.hashable_string", route)
  end
end
