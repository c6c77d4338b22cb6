-- The part of Wireshark's Lua API that the dissector uses.
files["deploy/wireshark"].read_globals = {
  "Dissector", "DissectorTable", "ENC_UTF_8", "Field", "Pref", "Proto", "ProtoExpert", "ProtoField",
  "base", "expert", "register_postdissector",
}
