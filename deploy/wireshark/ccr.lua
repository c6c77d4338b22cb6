-- Wireshark dissector for OSI CCR (ISO/IEC 9805-1) over RFC 1006. See docs/nodes/osi.md.
-- Wireshark decodes the layers up to ACSE. This file adds the APDUs, and recognizes associations on any TCP port.

local ccr = Proto("ccr", "OSI Commitment, Concurrency and Recovery")
ccr.prefs.arc = Pref.string("Object identifier arc", "1.3.6.1.4.1.32473.9804", "The nodes' setting OsiArc")

local APDUS = {
    [1] = "C-BEGIN-RI", [2] = "C-BEGIN-RC", [3] = "C-PREPARE-RI", [4] = "C-READY-RI",
    [5] = "C-COMMIT-RI", [6] = "C-COMMIT-RC", [7] = "C-ROLLBACK-RI", [8] = "C-ROLLBACK-RC",
    [9] = "C-RECOVER-RI", [10] = "C-RECOVER-RC", [11] = "C-INITIALIZE-RI", [12] = "C-INITIALIZE-RC",
    [13] = "C-NOCHANGE-RI", [14] = "C-NOCHANGE-RC", [15] = "C-CANCEL-RI",
}
local MESSAGES = {
    [0] = "hello", [1] = "welcome", [2] = "refused", [7] = "branch-data", [9] = "announce", [10] = "damage-report",
    [11] = "damage-noted", [12] = "trace-request", [13] = "trace-reply", [14] = "ping", [15] = "pong", [16] = "reached",
}
local STATES = { [0] = "commit", [1] = "ready", [2] = "done", [3] = "unknown", [5] = "retry-later" }

local fields = {
    apdu = ProtoField.uint8("ccr.apdu", "APDU", base.DEC, APDUS),
    owner = ProtoField.string("ccr.owner", "Transaction owner"),
    transaction = ProtoField.string("ccr.transaction", "Transaction suffix"),
    initiator = ProtoField.string("ccr.initiator", "Branch initiator"),
    branch = ProtoField.string("ccr.branch", "Branch suffix"),
    state = ProtoField.uint8("ccr.state", "Recovery state", base.DEC, STATES),
    user_data = ProtoField.bytes("ccr.user_data", "User data"),
    message = ProtoField.uint8("ccr.message", "Message between Ccr nodes", base.DEC, MESSAGES),
}
ccr.fields = fields
local malformed = ProtoExpert.new("ccr.malformed", "Malformed CCR APDU", expert.group.MALFORMED, expert.severity.ERROR)
ccr.experts = { malformed }

-- Parses the BER element at an offset into { tag, number, range, content, children... }. Raises an error if it cannot.
local function parse(tvb, start)
    local position = start
    local function take(count)
        position = position + count
        return tvb(position - count, count):uint()
    end

    local node = { tag = take(1) }
    node.number = node.tag % 32
    while node.number == 31 and take(1) >= 0x80 do end
    local length = take(1)
    local is_indefinite = length == 0x80
    if length > 0x80 then
        local digits = length - 0x80
        length = 0
        for _ = 1, digits do length = length * 256 + take(1) end
    end

    local finish = position + length
    if node.tag % 64 < 32 then
        node.content = length > 0 and tvb(position, length) or nil
    else
        while (is_indefinite and tvb(position, 2):uint() ~= 0) or (not is_indefinite and position < finish) do
            node[#node + 1] = parse(tvb, position)
            position = position + node[#node].range:len()
        end
        if is_indefinite then finish = position + 2 end
    end
    node.range = tvb(start, finish - start)
    return node
end

-- Suffixes and titles are written as ccrctl writes them.
local function suffix_text(suffix)
    local bytes = suffix.content or suffix.range
    if suffix.number == 3 then return "i" .. tostring(bytes:int64()) end
    if bytes:len() == 12 then return bytes:range(0, 4):uint() .. "." .. tostring(bytes:range(4, 8):uint64()) end
    return "x" .. bytes:bytes():tohex(true)
end

local function party_text(party)
    if party.content then return party.content:uint() == 0 and "(sender)" or "(receiver)" end
    local title = party[1]
    local name = #title == 1 and title[1][1][2].content
    return name and name:string(ENC_UTF_8) or "X" .. title.range:bytes():tohex(true)
end

local function add_identifier(item, identifier, party_field, suffix_field)
    item:add(party_field, identifier[1].range, party_text(identifier[1]))
    item:add(suffix_field, identifier[2].range, suffix_text(identifier[2]))
end

local function add_apdu(apdu, pinfo, tree)
    local name = assert(APDUS[apdu.number])
    local item = tree:add(ccr, apdu.range):append_text(", " .. name)
    item:add(fields.apdu, apdu.range:range(0, 1), apdu.number)
    if name == "C-BEGIN-RI" then
        add_identifier(item, apdu[1], fields.owner, fields.transaction)
        item:add(fields.branch, apdu[2].range, suffix_text(apdu[2]))
    elseif name:find("RECOVER") then
        add_identifier(item, apdu[1], fields.owner, fields.transaction)
        add_identifier(item, apdu[2], fields.initiator, fields.branch)
        item:add(fields.state, apdu[3].content)
    end
    if #apdu > 0 and apdu[#apdu].number == 30 then item:add(fields.user_data, apdu[#apdu].range) end
    pinfo.cols.protocol = "CCR"
    pinfo.cols.info:append(", " .. name)
end

local function add_message(message, pinfo, tree)
    tree:add(fields.message, message.range, message.number)
    pinfo.cols.info:append(", " .. (MESSAGES[message.number] or "unknown message"))
end

local function add_all(add, tvb, pinfo, tree)
    local is_valid = pcall(function()
        local offset = 0
        while offset < tvb:len() do
            local value = parse(tvb, offset)
            add(value, pinfo, tree)
            offset = offset + value.range:len()
        end
    end)
    if not is_valid then tree:add_proto_expert_info(malformed) end
    return tvb:len()
end

local tcp_stream = Field.new("tcp.stream")
local ccr_streams = {}

function ccr.dissector(tvb, pinfo, tree)
    if tcp_stream() then ccr_streams[tcp_stream().value] = true end
    return add_all(add_apdu, tvb, pinfo, tree)
end

local link = Proto("ccr_link", "Messages between Ccr nodes")
function link.dissector(tvb, pinfo, tree) return add_all(add_message, tvb, pinfo, tree) end

local profile = Proto("ccr_profile", "User data of Ccr nodes")
function profile.dissector(tvb, _, tree)
    tree:add(fields.user_data, tvb())
    return tvb:len()
end

function ccr.init()
    ccr_streams = {}
    local syntaxes = DissectorTable.get("ber.oid")
    syntaxes:add("2.7.2.1.2", ccr)
    syntaxes:add(ccr.prefs.arc .. ".2", profile)
    syntaxes:add(ccr.prefs.arc .. ".4", link)
end

local stream = Proto("ccr_tpkt", "RFC 1006 on any port")
function stream.dissector(tvb, pinfo, tree)
    if pinfo.can_desegment > 0 then pinfo.can_desegment = pinfo.can_desegment + 1 end -- each nested call lowers it
    return Dissector.get("tpkt"):call(tvb, pinfo, tree)
end

-- A TCP connection that starts with a transport connection request is RFC 1006.
ccr:register_heuristic("tcp", function(tvb, pinfo, tree)
    local is_request = tvb:len() >= 11 and tvb(0, 4):uint() == 0x03000000 + tvb:len() and tvb(5, 1):uint() == 0xE0
    if is_request then
        pinfo.conversation = stream
        Dissector.get("tpkt"):call(tvb, pinfo, tree)
    end
    return is_request
end)

-- Wireshark 4.0 misses two SPDUs of CCR: it mistakes TYPED DATA for T.125, and skips the data of MINOR SYNC ACK.
local TYPED_DATA, ACK_USER_DATA, LONG_LENGTH = 33, 46, 255
local session = Proto("ccr_session", "Session services of CCR")
local session_parameters = Field.new("ses.parameter_type")

local function is_ccr_stream() return tcp_stream() ~= nil and ccr_streams[tcp_stream().value] == true end

session:register_heuristic("cotp", function(tvb, pinfo, tree)
    local is_typed_data = is_ccr_stream() and tvb:len() > 2 and tvb(0, 1):uint() == TYPED_DATA
    if is_typed_data then Dissector.get("ses"):call(tvb, pinfo, tree) end
    return is_typed_data
end)

-- The only message that accompanies an APDU is "reached", whose tag no APDU has.
local function add_user_data(user_data, pinfo, tree)
    for _, pdv_list in ipairs(user_data) do
        local encoding = pdv_list[#pdv_list]
        local bytes = encoding.content or encoding[1].range
        add_all(APDUS[bytes:range(0, 1):uint() % 32] and add_apdu or add_message, bytes:tvb(), pinfo, tree)
    end
end

function session.dissector(_, pinfo, tree)
    for _, code in ipairs(is_ccr_stream() and { session_parameters() } or {}) do
        if code.value == ACK_USER_DATA then
            local rest = code.source(code.offset + 1)
            local length = rest:range(0, 1):uint()
            local data = length == LONG_LENGTH and rest:range(3, rest:range(1, 2):uint()) or rest:range(1, length)
            add_all(add_user_data, data:tvb(), pinfo, tree)
        end
    end
end
register_postdissector(session)
