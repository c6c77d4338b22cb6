[assembly: Needs("root postgres gcc make python3 ip systemd-nspawn pgrep curl", Namespace = "Ccr.Packages")]
